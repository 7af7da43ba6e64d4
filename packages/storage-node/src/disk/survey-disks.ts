import { basename, dirname, join, resolve, sep } from 'node:path';

import {
  countEach,
  invalidArgument,
  isSystemError,
  nullIfMissing,
  StoreError,
  withPauseAwareTimeout,
} from '@azimuth/common';
import type { Clock, FileSystem } from '@azimuth/common';

import { Disk } from './disk';
import { isWrongDisk, readDiskIdentity } from './disk-identity';
import type { DiskIdentity } from './disk-identity';

const LINKS_MAX = 8;
const READ_WAIT_MS = 5_000;

/** What was found on a node's disks. All maps are keyed by the configured disk path. */
export interface DiskSurvey {
  readonly found: ReadonlyMap<string, DiskIdentity>;
  /** The error for each disk path that could not be read. Such a disk may still hold data. */
  readonly unread: ReadonlyMap<string, unknown>;
  /** For each disk path, formatted or not: the number of disk paths on the same file system. */
  readonly sharers: ReadonlyMap<string, number>;
}

interface DiskLocation {
  readonly path: string;
  /** The path with symbolic links resolved and a trailing separator. */
  readonly realPath: string;
  /** `device:inode` of the directory, to detect bind mounts. Null while it does not exist. */
  readonly inode: string | null;
  /** Device id of the file system that contains, or will contain, the directory. */
  readonly device: bigint;
}

/**
 * Reads disk identities concurrently, and checks that each path is a distinct disk. Writes nothing.
 * Two stores in one directory would overwrite each other's segments, and a cloned disk would hide
 * the newer shards of its original.
 *
 * @throws StoreError INVALID_ARGUMENT with both paths; STATE_CORRUPT for a directory of other files
 */
export async function surveyDisks(
  paths: readonly string[],
  { files, clock }: { readonly files: FileSystem; readonly clock: Clock },
): Promise<DiskSurvey> {
  const unread = new Map<string, unknown>();
  const read = async <T>(path: string, work: Promise<T>): Promise<T[]> => {
    try {
      return [await withPauseAwareTimeout(work, READ_WAIT_MS, clock)];
    } catch (error) {
      if (isWrongDisk(error)) throw new StoreError(error.code, { ...error.detail, path }, error);
      unread.set(path, error);
      return [];
    }
  };
  const locations = (
    await Promise.all(paths.map((path) => read(path, locationOf(files, path))))
  ).flat();
  requireDistinct(locations);
  const identities = await Promise.all(
    locations.map(({ path }) =>
      read(path, readDiskIdentity(new Disk(files, path)).catch(nullIfMissing)),
    ),
  );
  const found = new Map<string, DiskIdentity>();
  for (const [at, { path }] of locations.entries()) {
    const identity = identities[at]?.[0];
    if (identity == null) continue;
    const [twin] = [...found].find(([, { diskId }]) => diskId === identity.diskId) ?? [];
    if (twin !== undefined) {
      const reason = `${twin} and ${path} are copies of the same disk ${identity.diskId}`;
      throw invalidArgument(reason, 'name only the newer one; an additional disk must be empty');
    }
    found.set(path, identity);
  }
  const counts = countEach(locations.map(({ device }) => device));
  const sharers = new Map(locations.map(({ path, device }) => [path, counts.get(device) ?? 1]));
  return { found, unread, sharers };
}

function requireDistinct(locations: readonly DiskLocation[]): void {
  const hint = 'give each disk a directory of its own, and name it once';
  for (const a of locations) {
    for (const b of locations.filter((other) => other !== a)) {
      if (a.realPath === b.realPath || (a.inode !== null && a.inode === b.inode)) {
        throw invalidArgument(`the disks ${a.path} and ${b.path} are the same directory`, hint);
      }
      if (a.realPath.startsWith(b.realPath)) {
        throw invalidArgument(`the disk ${a.path} is inside the disk ${b.path}`, hint);
      }
    }
  }
}

async function locationOf(files: FileSystem, path: string): Promise<DiskLocation> {
  const realPath = join(await realPathOf(files, resolve(path)), sep);
  const found = await files.stat(realPath).catch(() => null);
  const inode = found && `${found.device}:${found.inode}`;
  return {
    path,
    realPath,
    inode,
    device: found?.device ?? (await deviceOf(files, dirname(realPath))),
  };
}

async function deviceOf(files: FileSystem, path: string): Promise<bigint> {
  const found = await files.stat(path).catch(nullIfMissing);
  return found?.device ?? deviceOf(files, dirname(path));
}

/** Like `realpath`, but also resolves a directory that does not exist yet, or a link to one. */
async function realPathOf(files: FileSystem, path: string, linksLeft = LINKS_MAX): Promise<string> {
  try {
    return await files.realpath(path);
  } catch (error) {
    if (!isSystemError(error, 'ENOENT')) throw error;
    const parent = await realPathOf(files, dirname(path), linksLeft);
    const target = linksLeft > 0 ? await files.readlink(path).catch(() => null) : null;
    if (target === null) return join(parent, basename(path));
    return realPathOf(files, resolve(parent, target), linksLeft - 1);
  }
}
