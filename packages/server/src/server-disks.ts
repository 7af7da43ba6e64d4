import { join, resolve } from 'node:path';

import { invalidArgument, StoreError } from '@azimuth/common';
import type { ClusterMapDelta, ClusterMapDocument } from '@azimuth/records';
import type { Host } from '@azimuth/runtime';
import type { DiskIdentity } from '@azimuth/storage-node';

import type { ServerConfig } from './server-config';
import { refuseMissing } from './server-state';
import type { ServerState } from './server-state';

export type FoundDisk = DiskIdentity & { readonly path: string };

export function diskPaths({ data, disks, roles }: ServerConfig): readonly string[] {
  if (!roles.includes('storage')) return [];
  return disks.length > 0 ? disks : [join(data, 'disk')];
}

export interface ServerDisks {
  readonly found: readonly FoundDisk[];
  /** The errors of the disks that fail, hang or are not mounted, by absolute path. */
  readonly unread: ReadonlyMap<string, unknown>;
}

/**
 * Reads the identities of the disks that are not empty, concurrently.
 *
 * @throws StoreError INVALID_ARGUMENT for a disk that is named twice; STATE_CORRUPT for a directory
 *   of other files
 */
export async function readDisks(paths: readonly string[], host: Host): Promise<ServerDisks> {
  if (paths.length === 0) return { found: [], unread: new Map() };
  const { surveyDisks } = await import('@azimuth/storage-node');
  const { found, unread } = await surveyDisks(paths, host);
  return {
    found: [...found].map(([path, identity]) => ({ ...identity, path: resolve(path) })),
    unread: new Map([...unread].map(([path, error]) => [resolve(path), error])),
  };
}

/** Reads the disk identities like `readDisks`, but throws if any disk fails or hangs. */
export async function findDisks(
  paths: readonly string[],
  host: Host,
): Promise<readonly FoundDisk[]> {
  return requireRead(await readDisks(paths, host));
}

/** Returns the disks found. @throws StoreError for the first disk that failed or hung */
export function requireRead({ found, unread }: ServerDisks): readonly FoundDisk[] {
  for (const [path, error] of unread) {
    if (error instanceof StoreError)
      throw new StoreError(error.code, { ...error.detail, path }, error);
    throw new StoreError(
      'UNAVAILABLE',
      { reason: `cannot read the disk: ${String(error)}`, path },
      error,
    );
  }
  return found;
}

/**
 * Adds to `disks.unread` the empty mount points of disks that the saved state (`kept`) lists. Such
 * a disk is dead or unmounted, so its directory must not be formatted as a new disk. Pure.
 */
export function withUnmounted(
  disks: ServerDisks,
  paths: readonly string[],
  kept: Pick<ServerState, 'cluster' | 'disks'> | null,
): ServerDisks {
  const { found, unread } = disks;
  if (kept?.cluster == null) return disks;
  // Only a readable disk or a peer can reveal that our metadata was restored from an old copy. With
  // neither, startup must fail, so do not excuse the missing disks as merely unmounted.
  if (found.length === 0 && kept.cluster.metadataPeers.length < 2) return disks;
  const vacant = paths
    .map((path) => resolve(path))
    .filter((path) => !found.some((disk) => disk.path === path));
  const missing = missingDisks(kept.disks, found).map(({ path }) => path);
  // If each missing disk's last path is still configured and vacant (`isInPlace`), report those
  // paths. Otherwise mounts have changed, and any vacant path may be a missing disk's mount point.
  const isInPlace =
    new Set(missing.filter((path) => vacant.includes(path))).size === missing.length;
  const error = new StoreError('UNAVAILABLE', {
    reason: 'the directory is empty; check its mount',
  });
  const unmounted = (isInPlace ? missing : vacant).map((path) => [path, error] as const);
  return { found, unread: new Map([...unmounted, ...unread]) };
}

/** The disks that the server state lists, but that were not found at any path. */
export function missingDisks(
  kept: ServerState['disks'],
  found: readonly FoundDisk[],
): ServerState['disks'] {
  return kept.filter(({ diskId }) => !found.some((disk) => disk.diskId === diskId));
}

/**
 * Checks that the server has all its disks and no others. Disks are identified by id, so they may
 * swap paths. An unreadable disk counts as down, not as missing. Pure.
 *
 * @throws StoreError INVALID_ARGUMENT that names the path of the missing or foreign disk
 */
export function requireOwnDisks(
  { data, join: servers }: Pick<ServerConfig, 'data' | 'join'>,
  kept: Pick<ServerState, 'name' | 'cluster' | 'disks'>,
  found: readonly FoundDisk[],
  unread: ServerDisks['unread'] = new Map(),
): void {
  for (const { path, clusterId, nodeId } of found) {
    const owner = `the server ${nodeId} of the cluster ${clusterId}`;
    const isOwn = kept.cluster === null ? servers.length > 0 : kept.cluster.clusterId === clusterId;
    if (isOwn && kept.name === nodeId) continue;
    throw invalidArgument(
      `the disk ${path} belongs to ${owner}`,
      'check the mounts and --disks; to be that server again, give its --name and --join',
    );
  }
  const absent = missingDisks(kept.disks, found);
  const missing = absent.find(({ path }) => !unread.has(path));
  if (missing === undefined || absent.length <= unread.size) return;
  refuseMissing(data, missing.path, `the disk ${missing.diskId} is missing from ${missing.path}`);
}

/**
 * Returns which of this startup's disks (`atStart`) must be present at the next one. A disk is
 * exempt while an operator is removing it, and required again if that is cancelled. Pure.
 * @param before the required disks before the cluster map update `map`
 */
export function requiredDisks(
  atStart: ServerState['disks'],
  before: ServerState['disks'],
  map: ClusterMapDocument | ClusterMapDelta,
): ServerState['disks'] {
  return atStart.filter(({ diskId }) => {
    const intent = map.intents.find(({ scope, name }) => scope === 'disk' && name === diskId);
    if (intent !== undefined) return intent.kind === 'maintenance';
    if (before.some((disk) => disk.diskId === diskId)) return true;
    if (!('removedGroups' in map)) return map.disks.some((disk) => disk.diskId === diskId);
    const { removedIntents, removedDisks } = map;
    return removedIntents.includes(`disk/${diskId}`) && !removedDisks.includes(diskId);
  });
}
