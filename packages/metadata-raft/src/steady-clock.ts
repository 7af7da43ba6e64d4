import { jumpMsOf } from '@azimuth/catalog';
import type { ClockReading, LogTime, TimeSource } from '@azimuth/catalog';
import { StoreError } from '@azimuth/common';
import { CLOCK_TOLERANCE_MS } from '@azimuth/records';
import type { ClockJump } from '@azimuth/records';

/** Drift between the wall clock and the monotonic clock that still counts as stable. */
const DRIFT_MS_MAX = 10_000;
/** 1 January 2020. An earlier date comes from a hardware clock that has lost its battery. */
const PLAUSIBLE_SINCE_MS = 1_577_836_800_000;
/**
 * The largest backward jump of the wall clock that is accepted without an operator. If the new time
 * is wrong, retention periods are shortened by as much.
 */
const STEP_BACK_MS_MAX = 3_600_000;

interface SteadyClockOptions {
  /** The wall time that most metadata nodes agree on. Its errors propagate to our callers. */
  readonly clock: TimeSource;
  /** Returns the replicated log time of this node's replica of the root Raft group. */
  readonly rootTime: () => Pick<LogTime, 'steadyMs' | 'epoch'>;
  /** How long the wall clock must stay stable after a jump before its new time is trusted. */
  readonly holdMs: number;
}

/**
 * Detects jumps of the wall clock. It carries the last accepted time forward with the monotonic
 * clock. The log of `root` passes that time to the other nodes, and across restarts.
 */
export class SteadyClock {
  readonly #options: SteadyClockOptions;
  #epoch = 1;
  /** Added to the monotonic clock, this gives the time without unaccepted wall clock jumps. */
  #offsetMs = -Infinity;
  /** Wall time minus monotonic time, and the monotonic time since which that has held. */
  #held: { readonly offsetMs: number; readonly sinceMs: number } | null = null;
  /** True from startup until the wall clock jumps or first matches the time in the root log. */
  #isStarting = true;

  constructor(options: SteadyClockOptions) {
    this.#options = options;
  }

  /** Returns the time with and without wall clock jumps. Call every few seconds to miss none. */
  read(): ClockReading {
    const { clock, rootTime } = this.#options;
    const [wallMs, readMs, root] = [Math.floor(clock.wallMs()), clock.monotonicMs(), rootTime()];
    const wallOffsetMs = wallMs - readMs;
    if (this.#held === null || Math.abs(wallOffsetMs - this.#held.offsetMs) > DRIFT_MS_MAX) {
      this.#isStarting = this.#held === null;
      this.#held = { offsetMs: wallOffsetMs, sinceMs: readMs };
    }
    // An empty root replica has no log time against which to detect a jump, so use the wall clock.
    if (root.steadyMs === 0)
      return { wallMs, steadyMs: wallMs, epoch: this.#epoch, isStarting: true };
    if (root.epoch > this.#epoch) [this.#epoch, this.#offsetMs] = [root.epoch, -Infinity];
    if (Math.max(1, root.epoch) === this.#epoch)
      this.#offsetMs = Math.max(this.#offsetMs, root.steadyMs - readMs);
    if (this.#isStarting && Math.abs(wallOffsetMs - this.#offsetMs) <= CLOCK_TOLERANCE_MS) {
      // Catch up with wall time after a short downtime, or several would add up to a clock jump.
      this.#offsetMs = Math.max(this.#offsetMs, wallOffsetMs);
      this.#isStarting = false;
    }
    return {
      wallMs,
      steadyMs: Math.floor(readMs + this.#offsetMs),
      epoch: this.#epoch,
      isStarting: this.#isStarting,
    };
  }

  /** Returns the wall clock jump that has not been accepted as correct yet, or null. */
  jump(): ClockJump | null {
    const reading = this.read();
    const offsetMs = jumpMsOf(reading);
    if (offsetMs === 0) return null;
    const isDowntime = this.#isStarting && offsetMs > 0;
    return { offsetMs, isDowntime, acceptedInMs: this.#acceptedInMs(reading) };
  }

  /**
   * True if the wall clock has differed from the steady clock for `holdMs`, and should be accepted.
   * Even small differences qualify, so that they do not accumulate.
   */
  isAcceptanceDue(): boolean {
    const reading = this.read();
    const isOff = Math.abs(reading.wallMs - reading.steadyMs) > DRIFT_MS_MAX;
    return isOff && this.#acceptedInMs(reading) === 0;
  }

  /**
   * Accepts a wall clock jump: sets the steady clock to the wall clock, in a new clock epoch. Call
   * it only on the root leader, whose next log entry replicates the change.
   *
   * @param expectedMs the time to accept, since a just-corrected clock may not be visible yet
   * @throws StoreError PRECONDITION_FAILED if the wall clock differs from that, or is implausible
   */
  accept(expectedMs: number): void {
    const { wallMs } = this.read();
    if (Math.abs(wallMs - expectedMs) > CLOCK_TOLERANCE_MS || wallMs < PLAUSIBLE_SINCE_MS) {
      throw new StoreError('PRECONDITION_FAILED', {
        reason: `the clocks of most metadata nodes show ${new Date(wallMs).toISOString()}`,
        hint: 'correct the clocks of all servers, wait ten seconds, and try again',
      });
    }
    this.#epoch += 1;
    this.#offsetMs = wallMs - this.#options.clock.monotonicMs();
  }

  #acceptedInMs({ wallMs, steadyMs }: ClockReading): number | null {
    const { clock, holdMs } = this.#options;
    if (this.#held === null || wallMs < PLAUSIBLE_SINCE_MS) return null;
    if (steadyMs - wallMs > STEP_BACK_MS_MAX) return null;
    return Math.max(0, Math.ceil(this.#held.sinceMs + holdMs - clock.monotonicMs()));
  }
}
