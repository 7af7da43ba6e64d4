/**
 * The replicated time of a Raft group. Pure. See decision 43.
 *
 * T1 When the wall clock jumps, we cannot tell if it went wrong or was corrected. So two times are
 *    tracked: one includes the jump, and one ignores it. Timestamps use the later of the two and
 *    expiry checks the earlier, so nothing expires early in either case.
 * T2 A log whose entries have no `ClockReading` yields the same times as in release 1.0.
 */
import { BLOB_COMMIT_AGE_MAX_MS, CLOCK_TOLERANCE_MS, isFutureDated } from '@azimuth/records';

/** The first state machine version whose log entries may carry a {@link ClockReading}. */
export const CLOCK_READINGS_SINCE = 28;

/** The Raft leader's clocks at the moment it proposed a log entry, in ms since 1970. */
export interface ClockReading {
  /** The wall time that a majority of metadata nodes agree on. */
  readonly wallMs: number;
  /** Wall time without jumps: an earlier wall clock reading plus the monotonic time since. */
  readonly steadyMs: number;
  /** 1 plus the number of wall clock jumps accepted as correct. Only those can lower `steadyMs`. */
  readonly epoch: number;
  /**
   * True if `wallMs` has been ahead of the time predicted by the monotonic clock ever since
   * startup. The gap is then probably the time that the cluster was off, and not a clock jump.
   */
  readonly isStarting: boolean;
}

/** The state machine's clocks as of the last applied Raft entry, in ms since 1970. */
export interface LogTime {
  /** The wall time with which records are stamped. It may go back when a clock is corrected. */
  readonly nowMs: number;
  /**
   * The time that has certainly been reached: it follows a forward clock jump only once the jump is
   * accepted as correct. Anything that expires or destroys data must use this time.
   */
  readonly trustedMs: number;
  /**
   * The time for version ids. It ignores forward clock jumps: a key's ids never step back, so
   * following a wrong jump would leave them stuck in the future.
   */
  readonly orderMs: number;
  /** A monotonic clock for ages, not dates. To resist jumps, an entry adds at most a minute. */
  readonly elapsedMs: number;
  /** A blob that was created before this time may have been collected, and cannot be committed. */
  readonly blobFenceMs: number;
  readonly steadyMs: number;
  /** 1 plus the number of wall clock jumps accepted as correct; 0 before jumps are tracked. */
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

/** Returns wall time minus the monotonic clock's prediction (`steadyMs`); 0 if within tolerance. */
export function jumpMsOf({ wallMs, steadyMs }: ClockReading): number {
  return Math.abs(wallMs - steadyMs) > CLOCK_TOLERANCE_MS ? wallMs - steadyMs : 0;
}

/** Returns `wallMs` or, if the wall clock has jumped back, the later `steadyMs` (T1). */
export function latestMsOf(reading: ClockReading): number {
  return jumpMsOf(reading) < 0 ? reading.steadyMs : reading.wallMs;
}

/** Returns a Raft group's replicated time after it applies a log entry stamped `entryMs`. */
export function advanceLogTime(last: LogTime, entryMs: number, reading?: ClockReading): LogTime {
  if (reading === undefined) {
    const nowMs = Math.max(last.nowMs, entryMs);
    // Once entries carry a `reading` (epoch > 0), only offline recovery writes one without. Its
    // time is unverified, so advance only `nowMs`, and not the times by which data expires.
    return last.epoch === 0 ? plainLogTime(nowMs) : { ...last, nowMs };
  }
  // A new leader's clock may lag, but the monotonic cluster time (`steadyMs`) must not go back. The
  // exception is a change of `epoch`, which means that a clock jump was accepted as correct.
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
    // Blobs dated before `blobFenceMs` cannot commit. New blobs are dated by the wall clock, so
    // stay behind it, or all uploads would fail after the clock steps back.
    blobFenceMs: Math.min(
      Math.max(last.blobFenceMs, trustedMs - BLOB_COMMIT_AGE_MAX_MS),
      reading.wallMs - CLOCK_TOLERANCE_MS,
    ),
    steadyMs: reading.epoch < last.epoch ? last.steadyMs : steadyMs,
    epoch: Math.max(last.epoch, reading.epoch),
  };
}
