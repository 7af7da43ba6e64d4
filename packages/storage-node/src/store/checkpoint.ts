import type { StoredTotals } from '../index/index-totals';

/**
 * What a start takes on trust. It is a value in the index, written after the index was synced. So
 * an index that goes back in time takes its checkpoint along.
 *
 * K1 The tail is every segment from `nextNumber` on, those in `unsettled`, and every shared segment
 *    that is not in `shared`. The index has durably all records outside the tail.
 * K2 The totals are exact only after a stop on request. After a crash, they lack what has changed
 *    since the checkpoint, until the audit has counted again.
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
    /** 1.0.0 did not write it. */
    footerBytes?: number,
  ])[];
  readonly totals: StoredTotals;
  readonly isExact: boolean;
}

/** Without a checkpoint, all segments are the tail. */
export const NO_CHECKPOINT: Checkpoint = {
  nextNumber: 1,
  unsettled: [],
  sequence: 0,
  shared: [],
  totals: { shardCounts: [], groupBytes: [], liveBytes: [], ownBytes: 0 },
  isExact: false,
};
