import type { VolumeRoom, VolumeStatus } from '@azimuth/records';

/** Long enough for several pages of moves, with the pauses between them. */
export const LOAD_SAMPLE_MS = 2_000;
/** For all index groups of a node. Each 32 MiB are an open file. */
const DEFERRED_BYTES_MAX = 64 * 1024 ** 3;

export interface BodyKeeper {
  /** True when the thread of the node has no time to spare. */
  readonly isBusy: boolean;
  /** Of most replicas of the group. */
  readonly room: VolumeRoom;
  readonly volume: VolumeStatus;
  readonly indexGroups: number;
}

/**
 * The bytes of inline bodies that an index group keeps for now. A move costs more than the PUT did,
 * so a busy node leaves it for later, until the bodies take as much room as its volume has left.
 * Pure.
 */
export function keptBodyBytes(wantedBytes: number, node: BodyKeeper): number {
  if (!node.isBusy || node.room !== 'ample') return wantedBytes;
  const spareBytes = node.volume.freeBytes - node.volume.neededBytes;
  return Math.max(wantedBytes, Math.min(spareBytes, DEFERRED_BYTES_MAX) / node.indexGroups);
}
