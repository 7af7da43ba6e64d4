import type { StoredTotals } from '../index/index-totals';

/**
 * The state that crash recovery trusts without reading segment files. It is written after a sync,
 * into the shard index itself: if the index reverts to an older state, so does the checkpoint.
 *
 * K1 Recovery must reread the tail: the segments from `nextNumber` on, those in `unsettled`, and
 *    multi-shard segments not listed in `shared`. All other records are durably indexed.
 * K2 The shard and byte counts in `totals` are exact only after a clean shutdown. After a crash,
 *    they lack the changes since the checkpoint until a background scan has recounted them.
 */
export interface Checkpoint {
  readonly nextNumber: number;
  readonly unsettled: readonly number[];
  readonly sequence: number;
  readonly shared: readonly (readonly [
    number: number,
    sizeBytes: number,
    tombstoneBytes: number,
    minSequence: number,
    /** Size of the segment's footer entries. Absent in checkpoints of release 1.0.0. */
    footerBytes?: number,
  ])[];
  readonly totals: StoredTotals;
  readonly isExact: boolean;
}

/** The empty checkpoint, with which recovery reads all segments. */
export const NO_CHECKPOINT: Checkpoint = {
  nextNumber: 1,
  unsettled: [],
  sequence: 0,
  shared: [],
  totals: { shardCounts: [], groupBytes: [], liveBytes: [], ownBytes: 0 },
  isExact: false,
};
