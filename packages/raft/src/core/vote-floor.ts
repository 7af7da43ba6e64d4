/**
 * A vote floor is the least log position that a candidate needs for our vote. A node restored from
 * an old copy needs one: judging by its own log, it could elect a leader that lacks committed
 * entries. Refusing a vote is always safe. `NO_FLOOR` restricts nothing.
 */
import type { LogPosition } from './message';

export const NO_FLOOR: LogPosition = { term: 0, index: 0 };
/** As the minimum log position for granting a vote, this makes a node reject every candidate. */
export const ABSTAIN: LogPosition = { term: Infinity, index: Infinity };

/** True if a log that ends at `log` is at least as up-to-date as `floor` (paper, 5.4.1). */
export function isAtLeast(log: LogPosition, floor: LogPosition): boolean {
  return log.term > floor.term || (log.term === floor.term && log.index >= floor.index);
}

export function higherOf(a: LogPosition, b: LogPosition): LogPosition {
  return isAtLeast(a, b) ? a : b;
}
