import { jumpMsOf } from '@azimuth/catalog';
import type { ClockReading, LogTime, TimeSource } from '@azimuth/catalog';
import { StoreError } from '@azimuth/common';
import { CLOCK_TOLERANCE_MS } from '@azimuth/records';
import type { ClockJump } from '@azimuth/records';

/** The wall clock counts as stable while it shifts at most this far against monotonic time. */
const DRIFT_MS_MAX = 10_000;
/** 1 January 2020. An earlier date comes from a hardware clock that has lost its battery. */
const PLAUSIBLE_SINCE_MS = 1_577_836_800_000;
/**
 * The largest backward jump of the wall clock that is accepted without an operator. If the new time
 * is wrong, new objects are backdated, so their retention ends early by up to this much.
 */
const STEP_BACK_MS_MAX = 3_600_000;

interface SteadyClockOptions {
  /** The wall time that most metadata nodes agree on. Throws until most have reported theirs. */
  readonly clock: TimeSource;
  /** Returns the `SteadyClock` reading last recorded in the root Raft group's log. */
  readonly rootTime: () => Pick<LogTime, 'steadyMs' | 'epoch'>;
  /** How long the wall clock must stay stable after a jump before its new time is trusted. */
  readonly holdMs: number;
}

/**
 * Detects wall clock jumps by comparison with a reference time that follows the monotonic clock.
 * The root Raft group's log stores the reference time, so nodes share it and it survives restarts.
 */
export class SteadyClock {
  readonly #options: SteadyClockOptions;
  #epoch = 1;
  /** This clock's time minus monotonic time. */
  #offsetMs = -Infinity;
  /** Wall time minus monotonic time, and the monotonic time since which that offset has held. */
  #held: { readonly offsetMs: number; readonly sinceMs: number } | null = null;
  /** True from startup until the wall clock jumps or first agrees with the cluster's time. */
  #isStarting = true;

  constructor(options: SteadyClockOptions) {
    this.#options = options;
  }

  /** Returns the wall time, and a time that ignores its jumps. Must be called every few seconds. */
  read(): ClockReading {
    const { clock, rootTime } = this.#options;
    const [wallMs, readMs, root] = [Math.floor(clock.wallMs()), clock.monotonicMs(), rootTime()];
    const wallOffsetMs = wallMs - readMs;
    if (this.#held === null || Math.abs(wallOffsetMs - this.#held.offsetMs) > DRIFT_MS_MAX) {
      this.#isStarting = this.#held === null;
      this.#held = { offsetMs: wallOffsetMs, sinceMs: readMs };
    }
    // Zero means the Raft log has no timestamp yet to detect jumps by, so trust the wall clock.
    if (root.steadyMs === 0)
      return { wallMs, steadyMs: wallMs, epoch: this.#epoch, isStarting: true };
    if (root.epoch > this.#epoch) [this.#epoch, this.#offsetMs] = [root.epoch, -Infinity];
    if (Math.max(1, root.epoch) === this.#epoch)
      this.#offsetMs = Math.max(this.#offsetMs, root.steadyMs - readMs);
    if (this.#isStarting && Math.abs(wallOffsetMs - this.#offsetMs) <= CLOCK_TOLERANCE_MS) {
      // This clock stands still while the cluster is down. Catch up with wall time at startup, or
      // many short downtimes would add up to a gap that looks like a wall clock jump.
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

  /** Returns the wall clock's jump, or null if there is none or `accept` has confirmed it. */
  jump(): ClockJump | null {
    const reading = this.read();
    const offsetMs = jumpMsOf(reading);
    if (offsetMs === 0) return null;
    const isDowntime = this.#isStarting && offsetMs > 0;
    return { offsetMs, isDowntime, acceptedInMs: this.#acceptedInMs(reading) };
  }

  /** True once a wall clock shift has lasted `holdMs`. Small ones count, or they would add up. */
  isAcceptanceDue(): boolean {
    const reading = this.read();
    const isOff = Math.abs(reading.wallMs - reading.steadyMs) > DRIFT_MS_MAX;
    return isOff && this.#acceptedInMs(reading) === 0;
  }

  /**
   * Accepts a wall clock jump as correct, and sets this clock to the new time. Call it only on the
   * leader of the root Raft group, whose next log entry replicates the change.
   *
   * @param expectedMs the time to accept. Guards against readings from before a clock correction.
   * @throws StoreError PRECONDITION_FAILED if the wall clock differs from that, or is before 2020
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
