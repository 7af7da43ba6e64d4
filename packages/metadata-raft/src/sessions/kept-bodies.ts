import type { SpaceLevel, VolumeStatus } from '@azimuth/records';

/** Window for measuring thread load. It is long enough to average out bursts of background work. */
export const LOAD_SAMPLE_MS = 2_000;
/** Cap on the small-object data that a busy node keeps in its metadata instead of in blobs. */
const DEFERRED_BYTES_MAX = 64 * 1024 ** 3;

export interface BodyKeeper {
  /** True when the thread of the node has no time to spare. */
  readonly isBusy: boolean;
  /** The free space level that a majority of the group's replicas have. */
  readonly spaceLevel: SpaceLevel;
  readonly volume: VolumeStatus;
  readonly indexGroups: number;
}

/**
 * Returns how many bytes of small objects a Raft group may keep inline: normally `wantedBytes`.
 * Moving the excess to storage nodes is expensive, so a busy node with spare space keeps more.
 */
export function keptBodyBytes(wantedBytes: number, node: BodyKeeper): number {
  if (!node.isBusy || node.spaceLevel !== 'ample') return wantedBytes;
  const spareBytes = node.volume.freeBytes - node.volume.neededBytes;
  return Math.max(wantedBytes, Math.min(spareBytes, DEFERRED_BYTES_MAX) / node.indexGroups);
}
