/**
 * The replicated time of a Raft group. Pure. See decision 43.
 *
 * T1 While the wall clock disagrees with the steady clock, which ignores jumps, timestamps take the
 *    later of the two and expiry the earlier. Whichever is right, nothing expires early.
 * T2 A log whose entries have no `ClockReading` yields the same times as in release 1.0.
 */
import { BLOB_COMMIT_AGE_MAX_MS, CLOCK_TOLERANCE_MS, isFutureDated } from '@azimuth/records';

/** The first state machine version whose log entries may carry a {@link ClockReading}. */
export const CLOCK_READINGS_SINCE = 28;

/** The leader's clocks when it proposed an entry, in ms since 1970. */
export interface ClockReading {
  /** The wall time that a majority of metadata nodes agree on. */
  readonly wallMs: number;
  /** A jump-free time: the last trusted wall time plus the monotonic time elapsed since. */
  readonly steadyMs: number;
  /** Counts the wall clock jumps accepted as correct, from 1. Only they can lower `steadyMs`. */
  readonly epoch: number;
  /** True if `wallMs` has been ahead of `steadyMs` since startup: likely downtime, not a jump. */
  readonly isStarting: boolean;
}

/** The times of the last applied entry, in ms since 1970. */
export interface LogTime {
  /** The time for timestamps. It steps back when a clock that was ahead is corrected. */
  readonly nowMs: number;
  /** The time that has certainly been reached. Whatever destroys data compares with this. */
  readonly trustedMs: number;
  /** The time for version ids. It ignores forward clock jumps, since ids can never step back. */
  readonly orderMs: number;
  /** A monotonic clock for measuring ages. Each log entry advances it by at most a minute. */
  readonly elapsedMs: number;
  /** A blob that was created before this time may have been collected, and cannot be committed. */
  readonly blobFenceMs: number;
  readonly steadyMs: number;
  /** The latest `ClockReading.epoch`; 0 until an entry has carried a clock reading. */
  readonly epoch: number;
}

/** Derives all times from one timestamp, for a log whose entries have no `ClockReading` (T2). */
export function plainLogTime(nowMs: number): LogTime {
  const blobFenceMs = nowMs - BLOB_COMMIT_AGE_MAX_MS;
  return {
    nowMs,
    trustedMs: nowMs,
    orderMs: nowMs,
    elapsedMs: nowMs,
    blobFenceMs,
    steadyMs: nowMs,
    epoch: 0,
  };
}

/** Returns how far the wall clock has jumped (negative: back); 0 within `CLOCK_TOLERANCE_MS`. */
export function jumpMsOf({ wallMs, steadyMs }: ClockReading): number {
  return Math.abs(wallMs - steadyMs) > CLOCK_TOLERANCE_MS ? wallMs - steadyMs : 0;
}

/** Returns the wall time or, after a backward clock jump, the time without that jump (T1). */
export function latestMsOf(reading: ClockReading): number {
  return jumpMsOf(reading) < 0 ? reading.steadyMs : reading.wallMs;
}

/** Returns a Raft group's clocks after it applies a log entry with the timestamp `entryMs`. */
export function advanceLogTime(last: LogTime, entryMs: number, reading?: ClockReading): LogTime {
  if (reading === undefined) {
    const nowMs = Math.max(last.nowMs, entryMs);
    // Entries from offline recovery have no clock reading, so their time must not expire any data.
    return last.epoch === 0 ? plainLogTime(nowMs) : { ...last, nowMs };
  }
  // Keep `steadyMs` from decreasing: a leader still replaying the root log may report an old value.
  const reachedMs = reading.epoch === last.epoch ? last.steadyMs : 0;
  const steadyMs = Math.max(reading.steadyMs, reachedMs);
  const isStepBack = isFutureDated(last.nowMs, Math.max(entryMs, reachedMs));
  const nowMs = Math.max(entryMs, isStepBack ? reachedMs : last.nowMs);
  const isAhead = isFutureDated(reading.wallMs, steadyMs);
  const trustedMs = isAhead ? steadyMs : reading.wallMs;
  return {
    nowMs,
    trustedMs,
    orderMs: isAhead && !reading.isStarting ? steadyMs : nowMs,
    elapsedMs: last.elapsedMs + Math.min(Math.max(0, nowMs - last.nowMs), CLOCK_TOLERANCE_MS),
    // Blobs older than this cannot commit, so it must follow the wall clock when that steps back.
    blobFenceMs: Math.min(
      Math.max(last.blobFenceMs, trustedMs - BLOB_COMMIT_AGE_MAX_MS),
      reading.wallMs - CLOCK_TOLERANCE_MS,
    ),
    steadyMs: reading.epoch < last.epoch ? last.steadyMs : steadyMs,
    epoch: Math.max(last.epoch, reading.epoch),
  };
}
