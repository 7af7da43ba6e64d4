import type { Clock } from '@azimuth/common';
import { isFutureDated } from '@azimuth/records';

import { latestMsOf } from './log-time';
import type { ClockReading } from './log-time';

export type TimeSource = Pick<Clock, 'wallMs' | 'monotonicMs'>;

/** Speed of this clock, as a fraction of real time, while the wall clock is behind it. */
const SLEW = 0.5;

/**
 * The Raft leader's clock for timestamping log entries. It hides small backward steps of the wall
 * clock, also across leader changes, because it tracks the timestamps of applied entries.
 *
 * While ahead of the wall clock it runs at half speed rather than stopping, so leases still expire.
 * It steps back only if it is over `CLOCK_TOLERANCE_MS` ahead of the reading passed to `now`.
 */
export class HybridClock {
  readonly #clock: TimeSource;
  /** This clock's latest value. Not rounded, or advances below a millisecond would be lost. */
  #lastMs = 0;
  #readMs: number;

  constructor(clock: TimeSource) {
    this.#clock = clock;
    this.#readMs = clock.monotonicMs();
  }

  /** Returns the timestamp for a new entry, in integer milliseconds since 1970. */
  now(reading?: ClockReading): number {
    const readMs = this.#clock.monotonicMs();
    const slewedMs = this.#lastMs + (readMs - this.#readMs) * SLEW;
    const targetMs = reading === undefined ? this.#clock.wallMs() : latestMsOf(reading);
    const isStepBack = reading !== undefined && isFutureDated(slewedMs, targetMs);
    this.#lastMs = isStepBack ? targetMs : Math.max(targetMs, slewedMs);
    this.#readMs = readMs;
    return Math.floor(this.#lastMs);
  }

  observe(appliedMs: number): void {
    if (appliedMs <= this.#lastMs) return;
    this.#lastMs = appliedMs;
    this.#readMs = this.#clock.monotonicMs();
  }
}
