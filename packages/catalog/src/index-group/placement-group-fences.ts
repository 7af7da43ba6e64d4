import { StoreError } from '@azimuth/common';
import type { CommittedData, IndexCommands } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { plainKey } from './record-keys';

/**
 * Stores, per placement group, the minimum cluster map version that a write needs to commit. This
 * fences writers that are unaware that the group's shards are moving to another disk.
 */
export class PlacementGroupFences {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Raises the cluster map version needed to commit. Never lowers it, so replays are safe. */
  set({ pgId, mapVersion }: IndexCommands['FenceGroup']['args']): void {
    if (mapVersion <= this.#fenceOf(pgId)) return;
    this.#records.putRecord(keyOf(pgId), mapVersion);
  }

  /**
   * Rejects blobs written with a cluster map from before their placement group began to move to
   * other disks, because the move could miss them.
   * @throws StoreError QUORUM_NOT_REACHED
   */
  check({ blobs, mapVersion = 0 }: Pick<CommittedData, 'blobs' | 'mapVersion'>): void {
    for (const { pgId } of blobs) {
      const fence = this.#fenceOf(pgId);
      if (mapVersion >= fence) continue;
      const reason = 'a slot of the group moves, and the writer did not know';
      throw new StoreError('QUORUM_NOT_REACHED', { reason, pgId, mapVersion, fence });
    }
  }

  #fenceOf(pgId: number): number {
    return (this.#records.getRecord(keyOf(pgId)) ?? 0) as number;
  }
}

function keyOf(pgId: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(BigInt(pgId));
  return plainKey('g', bytes);
}
