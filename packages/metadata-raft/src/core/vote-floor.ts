import type { LogIndex, Term } from './message';

/**
 * A node helps to elect only a candidate whose log reaches this entry. A node that was restored
 * from an old copy has forgotten what it acknowledged, so its own log is too weak a measure: with a
 * node that lags, it would elect a leader without committed entries. A refusal is always safe.
 */
export interface VoteFloor {
  readonly term: Term;
  readonly index: LogIndex;
}

export const NO_FLOOR: VoteFloor = { term: 0, index: 0 };
/** No log reaches this floor. */
export const ABSTAIN: VoteFloor = { term: Infinity, index: Infinity };

/** The order of logs by their last entries (paper, 5.4.1). */
export function isAtLeast(log: VoteFloor, floor: VoteFloor): boolean {
  return log.term > floor.term || (log.term === floor.term && log.index >= floor.index);
}
