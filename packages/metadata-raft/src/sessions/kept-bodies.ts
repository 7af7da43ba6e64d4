import type { SpaceLevel, VolumeStatus } from '@azimuth/records';

/** Window for measuring thread load. It is long enough to average out bursts of background work. */
export const LOAD_SAMPLE_MS = 2_000;
/** Cap on small-object bytes that a busy node leaves inline. Each 32 MiB keeps a file open. */
const DEFERRED_BYTES_MAX = 64 * 1024 ** 3;

export interface BodyKeeper {
  readonly isBusy: boolean;
  /** How plentiful free disk space is on a majority of the Raft group's replicas. */
  readonly spaceLevel: SpaceLevel;
  readonly volume: VolumeStatus;
  readonly indexGroups: number;
}

/**
 * Returns how many bytes of small objects a Raft group may keep inline: `wantedBytes`, or more on a
 * busy node with free space, because moving an object to storage nodes costs more than its PUT.
 */
export function keptBodyBytes(wantedBytes: number, node: BodyKeeper): number {
  if (!node.isBusy || node.spaceLevel !== 'ample') return wantedBytes;
  const spareBytes = node.volume.freeBytes - node.volume.neededBytes;
  return Math.max(wantedBytes, Math.min(spareBytes, DEFERRED_BYTES_MAX) / node.indexGroups);
}
