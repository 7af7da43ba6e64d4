import { StoreError } from '@azimuth/common';
import type { CommittedData, IndexCommands } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { plainKey } from './record-keys';

/**
 * Stores for each placement group the oldest cluster map version whose writers may still commit
 * (`FenceGroup`). A placement group has a record only once one of its shard slots began to move.
 */
export class PlacementGroupFences {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Raises, but never lowers, the cluster map version that commits to a placement group need. */
  set({ pgId, mapVersion }: IndexCommands['FenceGroup']['args']): void {
    if (mapVersion <= this.#fenceOf(pgId)) return;
    this.#records.putRecord(keyOf(pgId), mapVersion);
  }

  /**
   * Rejects blobs whose writer's cluster map predates a shard slot move in their placement group.
   *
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
