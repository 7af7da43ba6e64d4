import type { Clock } from '../clock';
import { StoreError } from '../store-error';

/** A token bucket's burst capacity, expressed as the time in which it fills. */
const BURST_MS = 1_000;
const WAITING_MAX = 1_024;

/**
 * A token bucket that can go into debt, so that a task of any cost can start. Pure: the caller
 * passes the monotonic time.
 *
 * B1 The tasks that start within any t ms cost at most (t + BURST_MS) · rate, plus the cost of the
 *    one task that took the bucket into debt.
 * B2 First come, first served: a task never starts before an earlier one.
 * B3 A task that may use a fraction s of the rate delays later tasks by at most cost / (s · rate).
 *    So every waiting task starts eventually, as long as s has a lower limit above 0.
 *
 * @see ITU-T I.371, the generic cell rate algorithm
 */
export class TokenBucket {
  readonly #tokensPerSecond: number;
  /** The time at which refilling brings the token balance back up to zero. */
  #earnedMs: number;

  constructor(tokensPerSecond: number, nowMs: number) {
    this.#tokensPerSecond = tokensPerSecond;
    this.#earnedMs = nowMs - BURST_MS;
  }

  /** How long after `atMs` the bucket is out of debt. */
  waitMs(atMs: number): number {
    return Math.max(0, this.#earnedMs - atMs);
  }

  /** Takes tokens. `share` (above 0) is the fraction of `tokensPerSecond` at which they refill. */
  take(tokens: number, share: number, nowMs: number): void {
    const refillMs = (1_000 * tokens) / (share * this.#tokensPerSecond);
    this.#earnedMs = Math.max(this.#earnedMs, nowMs - BURST_MS) + refillMs;
  }
}

interface IoCost {
  readonly bytes: number;
  readonly operations?: number;
}

/** Makes callers wait for two token buckets: one of bytes, and one of operations. */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #bytes: TokenBucket;
  readonly #operations: TokenBucket;
  readonly #share: () => number;
  #waiting = 0;

  /** @param share returns the fraction of `rates` that may be used at the moment */
  constructor(
    clock: Clock,
    rates: { readonly bytesPerSecond: number; readonly operationsPerSecond?: number },
    share: () => number = () => 1,
  ) {
    this.#clock = clock;
    this.#bytes = new TokenBucket(rates.bytesPerSecond, clock.monotonicMs());
    this.#operations = new TokenBucket(rates.operationsPerSecond ?? Infinity, clock.monotonicMs());
    this.#share = share;
  }

  /**
   * Resolves when a piece of work may start.
   *
   * @throws StoreError OVERLOADED at once, without taking a token, when the wait would be longer
   *   than `waitMaxMs` or too many callers wait; CANCELLED when `signal` aborts.
   */
  async take(
    { bytes, operations = 0 }: IoCost,
    options: { readonly signal?: AbortSignal; readonly waitMaxMs?: number } = {},
  ): Promise<void> {
    const { signal, waitMaxMs = Number.POSITIVE_INFINITY } = options;
    const nowMs = this.#clock.monotonicMs();
    const waitMs = Math.max(this.#bytes.waitMs(nowMs), this.#operations.waitMs(nowMs));
    if (waitMs > waitMaxMs || this.#waiting >= WAITING_MAX) {
      throw new StoreError('OVERLOADED', { waitMs: Math.round(waitMs), waiting: this.#waiting });
    }
    const share = this.#share();
    this.#bytes.take(bytes, share, nowMs);
    this.#operations.take(operations, share, nowMs);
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
