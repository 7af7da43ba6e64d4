/**
 * The replicated time of a Raft group. Pure. See decision 43.
 *
 * T1 After a wall clock jump, the time with or without the jump may be right. Timestamps use the
 *    later of the two and expiry checks the earlier, so nothing expires early in either case.
 * T2 A log whose entries have no `ClockReading` yields the same times as in release 1.0.
 */
import { BLOB_COMMIT_AGE_MAX_MS, CLOCK_TOLERANCE_MS, isFutureDated } from '@azimuth/records';

/** The first state machine version whose log entries may carry a {@link ClockReading}. */
export const CLOCK_READINGS_SINCE = 28;

/** The Raft leader's wall time and jump-free time when it proposed an entry, in ms since 1970. */
export interface ClockReading {
  /** The wall time that a majority of metadata nodes agree on. */
  readonly wallMs: number;
  /** A jump-free time: the last trusted wall time plus the monotonic time elapsed since. */
  readonly steadyMs: number;
  /** Starts at 1, and increases each time a wall clock jump is accepted as the correct time. */
  readonly epoch: number;
  /**
   * True if the wall clock has been ahead of the jump-free time, `steadyMs`, ever since startup.
   * The gap is then probably the time that the cluster was off, and not a clock jump.
   */
  readonly isStarting: boolean;
}

/** The times of the last applied entry, in ms since 1970. */
export interface LogTime {
  /** The wall time with which records are stamped. It may go back when a clock is corrected. */
  readonly nowMs: number;
  /** Wall time without unconfirmed forward jumps, so that a bad clock expires no data early. */
  readonly trustedMs: number;
  /**
   * The time for version ids. It can never decrease, so it ignores forward clock jumps: following a
   * wrong one could not be undone.
   */
  readonly orderMs: number;
  /** A monotonic clock for measuring ages. Each log entry advances it by at most a minute. */
  readonly elapsedMs: number;
  /** A blob that was created before this time may have been collected, and cannot be committed. */
  readonly blobFenceMs: number;
  readonly steadyMs: number;
  /** 1 plus the wall clock jumps accepted as correct; 0 until a log entry has a `ClockReading`. */
  readonly epoch: number;
}

/** Builds a `LogTime` from a plain timestamp, for log entries without a `ClockReading` (T2). */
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

/** Returns a Raft group's replicated time after it applies a log entry stamped `entryMs`. */
export function advanceLogTime(last: LogTime, entryMs: number, reading?: ClockReading): LogTime {
  if (reading === undefined) {
    const nowMs = Math.max(last.nowMs, entryMs);
    // If earlier entries had clock readings (epoch > 0), this one is from offline recovery. Its
    // time is unverified, so do not advance the clocks that expire data.
    return last.epoch === 0 ? plainLogTime(nowMs) : { ...last, nowMs };
  }
  // Keep the monotonic cluster time, `steadyMs`, from going back: a new leader's reading may lag.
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
    // Blobs created before `blobFenceMs` cannot commit. Keep it behind the wall clock, or all new
    // uploads would fail after the clock steps back.
    blobFenceMs: Math.min(
      Math.max(last.blobFenceMs, trustedMs - BLOB_COMMIT_AGE_MAX_MS),
      reading.wallMs - CLOCK_TOLERANCE_MS,
    ),
    steadyMs: reading.epoch < last.epoch ? last.steadyMs : steadyMs,
    epoch: Math.max(last.epoch, reading.epoch),
  };
}
