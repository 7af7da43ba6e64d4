import { backoffMs } from '@azimuth/common';
import type { Random } from '@azimuth/common';

const PAUSE = { baseMs: 100, maxMs: 5_000 };

/**
 * Limits concurrent copies as TCP does (RFC 5681): one more after a success, half as many after a
 * failure from load or an outage. While nothing succeeds, one copy at a time retries with backoff.
 */
export class CongestionWindow {
  readonly #sizeMax: number;
  readonly #random: Random;
  #size: number;
  #round = 0;
  /** How often the window was halved since the last success. It determines the backoff. */
  #failures = 0;

  constructor(sizeMax: number, random: Random) {
    this.#sizeMax = sizeMax;
    this.#size = sizeMax;
    this.#random = random;
  }

  get size(): number {
    return this.#size;
  }

  /** Halvings of the window so far. Lets `fail` halve it only once for concurrent failures. */
  get round(): number {
    return this.#round;
  }

  /** True if failures have cut concurrency to one request, and none has succeeded since. */
  get isStalled(): boolean {
    return this.#size === 1 && this.#failures > 0;
  }

  succeed(): void {
    this.#size = Math.min(this.#sizeMax, this.#size + 1);
    this.#failures = 0;
  }

  /**
   * Halves the congestion window after a failed copy, and returns the backoff in ms. `round` is the
   * number of halvings when the copy began, so that copies that fail together halve it only once.
   */
  fail(round: number): number {
    if (round !== this.#round) return 0;
    this.#round += 1;
    this.#size = Math.max(1, Math.floor(this.#size / 2));
    this.#failures += 1;
    return backoffMs(this.#failures - 1, PAUSE, this.#random);
  }
}
