import type { Clock } from '@azimuth/common';

const TICK_MS = 100;
/** A shorter gap between two ticks is ordinary load. */
const STALL_MS_MIN = 500;

/** Sums up the stalls of this process's event loop. */
export class StallMeter {
  readonly #clock: Clock;
  #lastMs: number;
  #totalMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lastMs = clock.monotonicMs();
    setInterval(() => this.totalMs(), TICK_MS).unref();
  }

  /** Includes a stall that has ended in the current turn of the event loop. */
  totalMs(): number {
    const gapMs = this.#clock.monotonicMs() - this.#lastMs;
    this.#lastMs += gapMs;
    if (gapMs >= STALL_MS_MIN) this.#totalMs += gapMs;
    return this.#totalMs;
  }
}
