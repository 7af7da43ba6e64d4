import type { SpaceLevel, VolumeStatus } from '@azimuth/records';

/** Window for sampling thread load. It spans several bursts of moving inline data to blobs. */
export const LOAD_SAMPLE_MS = 2_000;
/** Most inline data that a busy node delays moving to blobs. Each 32 MiB keeps one file open. */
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
 * Returns how many bytes of bodies an index group keeps inline. Moving one to a blob costs more
 * than its PUT, so a busy node defers that until the bodies equal its remaining free space. Pure.
 */
export function keptBodyBytes(wantedBytes: number, node: BodyKeeper): number {
  if (!node.isBusy || node.spaceLevel !== 'ample') return wantedBytes;
  const spareBytes = node.volume.freeBytes - node.volume.neededBytes;
  return Math.max(wantedBytes, Math.min(spareBytes, DEFERRED_BYTES_MAX) / node.indexGroups);
}
