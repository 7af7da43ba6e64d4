/**
 * A node helps to elect only a candidate whose log reaches its vote floor. A node that was restored
 * from an old copy has forgotten what it acknowledged, so its own log is too weak a measure: with a
 * node that lags, it would elect a leader without committed entries. A refusal is always safe.
 */
import type { LogPosition } from './message';

export const NO_FLOOR: LogPosition = { term: 0, index: 0 };
/** No log reaches this floor. */
export const ABSTAIN: LogPosition = { term: Infinity, index: Infinity };

/** The order of logs by their last entries (paper, 5.4.1). */
export function isAtLeast(log: LogPosition, floor: LogPosition): boolean {
  return log.term > floor.term || (log.term === floor.term && log.index >= floor.index);
}

export function higherOf(a: LogPosition, b: LogPosition): LogPosition {
  return isAtLeast(a, b) ? a : b;
}
