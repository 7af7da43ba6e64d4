import { groupBy, mapLimited } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { isDiskReadable, isDiskWritable, leavingIntent } from '@azimuth/placement';
import type { ClusterMap, StorageNodeEntry } from '@azimuth/placement';

import type { StorageStub } from '../../storage/storage-stubs';
import { retried } from './backup-store';
import type { BackupStore } from './backup-store';

const NODES_IN_PARALLEL = 8;
const SPACE_TIMEOUT_MS = 15_000;
const TIMEOUT_MS = 60_000;

export interface BackupSpace {
  readonly diskId: string;
  readonly usedBytes: number;
  /** Free space that backups may still use. */
  readonly roomBytes: number;
  /** True when the disk is too full to keep deleted shards that only backups still reference. */
  readonly isNearlyFull: boolean;
}

/** The backups on one storage disk. Its `name` is the id of the disk. */
export interface DiskStore extends BackupStore, BackupSpace {}

export type DiskOpener = (
  node: StorageNodeEntry,
  signal: AbortSignal,
) => Promise<readonly DiskStore[]>;

/** Returns the disks behind a storage node, or behind `azimuth backup serve`. */
export async function openDisks(
  stub: StorageStub,
  clock: Clock,
  signal?: AbortSignal,
): Promise<readonly DiskStore[]> {
  const options = { timeoutMs: TIMEOUT_MS, signal };
  const { disks } = await stub.call('GetBackupSpace', {}, { timeoutMs: SPACE_TIMEOUT_MS, signal });
  return disks.map(({ diskId, ...space }) => ({
    ...space,
    diskId,
    name: diskId,
    list: async () =>
      (await retried(clock, () => stub.call('ListBackupObjects', { diskId }, options))).names,
    read: async (name) => {
      const { data } = await retried(clock, () =>
        stub.call('ReadBackupObject', { diskId, name }, options),
      );
      return data.length === 0 ? null : data;
    },
    write: async (name, data) => {
      await retried(clock, () => stub.call('WriteBackupObject', { diskId, name, data }, options));
    },
    remove: async (name) => {
      await retried(clock, () => stub.call('RemoveBackupObject', { diskId, name }, options));
    },
  }));
}

/** Returns the backup stores on the disks of all reachable storage nodes. */
export async function findDisks(
  map: ClusterMap,
  open: DiskOpener,
  signal: AbortSignal,
): Promise<readonly DiskStore[]> {
  const nodes = [...map.nodes.values()].filter(({ state }) => state === 'up');
  const disks = await mapLimited(nodes, NODES_IN_PARALLEL, (node) =>
    open(node, signal).catch(() => []),
  );
  signal.throwIfAborted();
  return disks.flat().filter(({ diskId }) => isDiskReadable(map, diskId));
}

/**
 * Chooses the disks for a backup's copies: one per zone, or two in the only zone. Among disks with
 * `sizeBytes` free, prefers one that has backups, because it needs only the changes. Pure.
 */
export function chooseDisks<Disk extends BackupSpace>(
  map: ClusterMap,
  disks: readonly Disk[],
  sizeBytes: number,
): readonly Disk[] {
  const reusedBytes = (disk: Disk): number => (disk.roomBytes >= sizeBytes ? disk.usedBytes : -1);
  const totalBytes = (disk: Disk): number => disk.roomBytes + disk.usedBytes;
  const ranked = disks
    .filter(({ diskId }) => isDiskWritable(map, diskId) && leavingIntent(map, diskId) === null)
    .sort((a, b) => reusedBytes(b) - reusedBytes(a) || totalBytes(b) - totalBytes(a));
  const zones = groupBy(ranked, ({ diskId }) => map.disks.get(diskId)?.zone);
  return [...zones.values()].flatMap((each) => each.slice(0, zones.size === 1 ? 2 : 1));
}
