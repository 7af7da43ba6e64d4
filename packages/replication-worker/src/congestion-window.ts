import { backoffMs } from '@azimuth/common';
import type { Random } from '@azimuth/common';

const PAUSE = { baseMs: 100, maxMs: 5_000 };

/**
 * How many copies may run at the same time, as in TCP (RFC 5681): one more after each success, half
 * as many after a failure that may be due to load or to an outage. While nothing succeeds, one copy
 * at a time tries, with longer and longer pauses.
 */
export class CongestionWindow {
  readonly #sizeMax: number;
  readonly #random: Random;
  #size: number;
  #round = 0;
  /** Rounds that have ended with a failure since the last success. */
  #failures = 0;

  constructor(sizeMax: number, random: Random) {
    this.#sizeMax = sizeMax;
    this.#size = sizeMax;
    this.#random = random;
  }

  get size(): number {
    return this.#size;
  }

  /** The current round number. Note it when a copy starts, and pass it to `fail`. */
  get round(): number {
    return this.#round;
  }

  /** True while only one copy at a time tries, because nothing succeeds. */
  get isStalled(): boolean {
    return this.#size === 1 && this.#failures > 0;
  }

  succeed(): void {
    this.#size = Math.min(this.#sizeMax, this.#size + 1);
    this.#failures = 0;
  }

  /**
   * Records the failure of a copy that began in `round`, and returns the pause in ms. The copies of
   * one round often fail together, so only the first counts.
   */
  fail(round: number): number {
    if (round !== this.#round) return 0;
    this.#round += 1;
    this.#size = Math.max(1, Math.floor(this.#size / 2));
    this.#failures += 1;
    return backoffMs(this.#failures - 1, PAUSE, this.#random);
  }
}
