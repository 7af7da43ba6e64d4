import { readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';

import { invalidArgument } from '@azimuth/common';

import { isSystemError } from './disk';
import { readDiskIdentity } from './disk-identity';
import { FileDisk } from './file-disk';

const LINKS_MAX = 8;

interface Place {
  readonly path: string;
  /** Without symbolic links, and with a separator at its end. */
  readonly realPath: string;
  /** Exposes a bind mount. Null while the directory does not exist. */
  readonly inode: string | null;
}

/**
 * Checks that each path is a disk of its own. Writes nothing. Two stores in one directory would
 * overwrite each other's segments, and a copy would hide the newer shards of its original.
 *
 * @throws StoreError INVALID_ARGUMENT with both paths
 */
export async function requireDistinctDisks(paths: readonly string[]): Promise<void> {
  const places = await Promise.all(paths.map(placeOf));
  const hint = 'give each disk a directory of its own, and name it once';
  for (const a of places) {
    for (const b of places.filter((other) => other !== a)) {
      if (a.realPath === b.realPath || (a.inode !== null && a.inode === b.inode)) {
        throw invalidArgument(`the disks ${a.path} and ${b.path} are the same directory`, hint);
      }
      if (a.realPath.startsWith(b.realPath)) {
        throw invalidArgument(`the disk ${a.path} is inside the disk ${b.path}`, hint);
      }
    }
  }
  const pathsById = new Map<string, string>();
  for (const path of paths) {
    // Whoever opens the disk reports an identity that cannot be read.
    const identity = await readDiskIdentity(new FileDisk(path)).catch(() => null);
    if (identity === null) continue;
    const twin = pathsById.get(identity.diskId);
    if (twin !== undefined) {
      const reason = `${twin} and ${path} are copies of the same disk ${identity.diskId}`;
      throw invalidArgument(reason, 'name only the newer one; an additional disk must be empty');
    }
    pathsById.set(identity.diskId, path);
  }
}

async function placeOf(path: string): Promise<Place> {
  const realPath = join(await realPathOf(resolve(path)), sep);
  const found = await stat(realPath, { bigint: true }).catch(() => null);
  return { path, realPath, inode: found && `${found.dev}:${found.ino}` };
}

/** Also takes a directory that the node has yet to create, and a link to one. */
async function realPathOf(path: string, linksLeft = LINKS_MAX): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if (!isSystemError(error, 'ENOENT')) throw error;
    const parent = await realPathOf(dirname(path), linksLeft);
    const target = linksLeft > 0 ? await readlink(path).catch(() => null) : null;
    if (target === null) return join(parent, basename(path));
    return realPathOf(resolve(parent, target), linksLeft - 1);
  }
}
