import { hasCode } from '@azimuth/common';
import type { RateLimiter } from '@azimuth/common';

import type { BodySink } from '../store/shard-store';

/** A repair upload is charged to the rate limiter in pieces of this size, so uploads interleave. */
export const REPAIR_PIECE_BYTES = 256 * 1024;

/**
 * Receives a repaired shard, taking rate limiter tokens piece by piece. Taking them all at once
 * could block other repairs for minutes. The caller has taken those for the first piece.
 */
export class RateLimitedBody implements BodySink {
  readonly #sink: BodySink;
  readonly #limiter: RateLimiter;
  /** Bytes not yet charged to the rate limiter. Starts at minus what the caller prepaid. */
  #owedBytes = -REPAIR_PIECE_BYTES;

  constructor(sink: BodySink, limiter: RateLimiter) {
    this.#sink = sink;
    this.#limiter = limiter;
  }

  writeBuffer(): Uint8Array {
    return this.#sink.writeBuffer();
  }

  fill(count: number): Promise<void> | undefined {
    const backpressure = this.#sink.fill(count);
    this.#owedBytes += count;
    if (this.#owedBytes < REPAIR_PIECE_BYTES) return backpressure;
    return this.#settle(backpressure);
  }

  /** Awaits `backpressure`, then charges the received bytes to the rate limiter. Never rejects. */
  async #settle(backpressure: Promise<void> | undefined): Promise<void> {
    await backpressure;
    const bytes = this.#owedBytes;
    this.#owedBytes = 0;
    try {
      await this.#limiter.take({ bytes });
    } catch (error) {
      // The limiter's queue is full. Continue, and charge these bytes with the next piece.
      if (hasCode(error, 'OVERLOADED')) this.#owedBytes += bytes;
    }
  }
}
