/**
 * The replicated time of a Raft group. Pure. See decision 43.
 *
 * T1 While the wall clock disagrees with the steady clock, which ignores jumps, timestamps take the
 *    later of the two and expiry the earlier. Whichever is right, nothing expires early.
 * T2 A log whose entries have no `ClockReading` yields the same times as in release 1.0.
 */
import { BLOB_COMMIT_AGE_MAX_MS, CLOCK_TOLERANCE_MS, isFutureDated } from '@azimuth/records';

/** The apply version from which log entries may carry a {@link ClockReading}. */
export const CLOCK_READINGS_SINCE = 28;

/** The leader's clocks when it proposed an entry, in ms since 1970. */
export interface ClockReading {
  /** The wall time that a majority of metadata nodes agree on. */
  readonly wallMs: number;
  /** The last accepted wall time, carried forward by monotonic clocks. */
  readonly steadyMs: number;
  /** Counts the wall clock jumps accepted as correct, from 1. Only they can lower `steadyMs`. */
  readonly epoch: number;
  /** True if `wallMs` has led `steadyMs` since startup, which suggests downtime and not a jump. */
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
  /** A clock for ages, not a date. It never decreases, and an entry adds at most a minute. */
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

/** Returns the time for timestamps: wall time, or steady time after a backward jump (T1). */
export function latestMsOf(reading: ClockReading): number {
  return jumpMsOf(reading) < 0 ? reading.steadyMs : reading.wallMs;
}

/** Returns the times after an entry with the timestamp `entryMs`. */
export function advanceLogTime(last: LogTime, entryMs: number, reading?: ClockReading): LogTime {
  if (reading === undefined) {
    const nowMs = Math.max(last.nowMs, entryMs);
    // Offline recovery writes entries without a reading. Their time is not trusted for expiry.
    return last.epoch === 0 ? plainLogTime(nowMs) : { ...last, nowMs };
  }
  // Never go below the log's steady time: a leader that is still replaying `root` may lag it.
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
    // Keep this cutoff below the wall time, or new blobs would be refused after a clock step back.
    blobFenceMs: Math.min(
      Math.max(last.blobFenceMs, trustedMs - BLOB_COMMIT_AGE_MAX_MS),
      reading.wallMs - CLOCK_TOLERANCE_MS,
    ),
    steadyMs: reading.epoch < last.epoch ? last.steadyMs : steadyMs,
    epoch: Math.max(last.epoch, reading.epoch),
  };
}
