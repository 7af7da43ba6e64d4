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
  /** The wall time that most metadata nodes agree on. Every method passes on its errors. */
  readonly clock: TimeSource;
  /** The time of this node's replica of `root`. */
  readonly rootTime: () => Pick<LogTime, 'steadyMs' | 'epoch'>;
  /** How long a new wall time must hold before it is accepted. */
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
  /** True from startup until the wall clock first agrees with the replicated time, or jumps. */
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
    // An empty replica has no time to compare with.
    if (root.steadyMs === 0)
      return { wallMs, steadyMs: wallMs, epoch: this.#epoch, isStarting: true };
    if (root.epoch > this.#epoch) [this.#epoch, this.#offsetMs] = [root.epoch, -Infinity];
    if (Math.max(1, root.epoch) === this.#epoch)
      this.#offsetMs = Math.max(this.#offsetMs, root.steadyMs - readMs);
    if (this.#isStarting && Math.abs(wallOffsetMs - this.#offsetMs) <= CLOCK_TOLERANCE_MS) {
      // Absorb a short downtime at once, or a few quick restarts would add up to a jump.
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

  /** True once a wall clock change has lasted `holdMs`. Small ones count, or they would add up. */
  isAcceptanceDue(): boolean {
    const reading = this.read();
    const isOff = Math.abs(reading.wallMs - reading.steadyMs) > DRIFT_MS_MAX;
    return isOff && this.#acceptedInMs(reading) === 0;
  }

  /**
   * Sets the steady clock to the wall clock. Only the leader of `root` may: its next entry
   * replicates the new epoch.
   *
   * @param expectedMs the time that the caller means. The majority's reading can lag a correction.
   * @throws StoreError PRECONDITION_FAILED when the wall clock shows another or an implausible time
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
