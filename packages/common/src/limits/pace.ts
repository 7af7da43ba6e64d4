import type { Clock } from '../clock';
import { StoreError } from '../store-error';

export interface PaceLimits {
  readonly bytesPerSecond: number;
  readonly operationsPerSecond: number;
}

export interface PaceCost {
  readonly bytes: number;
  readonly operations: number;
}

/** Unused capacity of at most this time is kept for a burst. */
const BURST_MS = 1_000;
const WAITING_MAX = 1_024;

/**
 * Two token buckets in one: bytes and operations. Pure: the caller passes the time.
 *
 * B1 The work that starts within any t ms costs at most (t + BURST_MS) · rate, plus one piece that
 *    started on the last token.
 * B2 First come, first served: a piece never starts before an earlier one.
 * B3 At a share of s, a piece delays the pieces behind it by its cost / (s · rate), and no more. So
 *    every waiting piece starts at some time, as long as the share has a lower limit above 0.
 */
export class PaceCore {
  readonly #limits: PaceLimits;
  /** The time when all tokens given out so far will have been earned. */
  #bytesEarnedMs: number;
  #operationsEarnedMs: number;

  constructor(limits: PaceLimits, nowMs: number) {
    this.#limits = limits;
    this.#bytesEarnedMs = nowMs - BURST_MS;
    this.#operationsEarnedMs = nowMs - BURST_MS;
  }

  /** The time when a piece that arrives now may start. */
  startMs(nowMs: number): number {
    return Math.max(nowMs, this.#bytesEarnedMs, this.#operationsEarnedMs);
  }

  /**
   * Takes the tokens of a piece, at `share` (above 0) times the rates. Returns its start time.
   */
  reserve(cost: PaceCost, share: number, nowMs: number): number {
    const startMs = this.startMs(nowMs);
    const { bytesPerSecond, operationsPerSecond } = this.#limits;
    const earliestMs = nowMs - BURST_MS;
    this.#bytesEarnedMs =
      Math.max(this.#bytesEarnedMs, earliestMs) + (1_000 * cost.bytes) / (share * bytesPerSecond);
    this.#operationsEarnedMs =
      Math.max(this.#operationsEarnedMs, earliestMs) +
      (1_000 * cost.operations) / (share * operationsPerSecond);
    return startMs;
  }
}

/**
 * Limits the rate at which work starts. `share` returns the present factor for the rates.
 */
export class Pace {
  readonly #clock: Clock;
  readonly #core: PaceCore;
  readonly #share: () => number;
  #waiting = 0;

  constructor(clock: Clock, limits: PaceLimits, share: () => number = () => 1) {
    this.#clock = clock;
    this.#core = new PaceCore(limits, clock.monotonicMs());
    this.#share = share;
  }

  /**
   * Resolves when a piece of work may start.
   *
   * @throws StoreError OVERLOADED at once, without taking a token, when the wait would be longer
   *   than `waitMaxMs` or too many callers wait; CANCELLED when `signal` aborts.
   */
  async take(
    cost: PaceCost,
    options: { readonly signal?: AbortSignal; readonly waitMaxMs?: number } = {},
  ): Promise<void> {
    const { signal, waitMaxMs = Number.POSITIVE_INFINITY } = options;
    const nowMs = this.#clock.monotonicMs();
    const waitMs = this.#core.startMs(nowMs) - nowMs;
    if (waitMs > waitMaxMs || this.#waiting >= WAITING_MAX) {
      throw new StoreError('OVERLOADED', { waitMs: Math.round(waitMs), waiting: this.#waiting });
    }
    this.#core.reserve(cost, this.#share(), nowMs);
    if (waitMs <= 0) return;
    this.#waiting += 1;
    try {
      await this.#clock.sleep(waitMs, signal);
    } catch (error) {
      throw new StoreError('CANCELLED', {}, error);
    } finally {
      this.#waiting -= 1;
    }
  }
}
