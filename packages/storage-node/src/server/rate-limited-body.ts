import { hasCode } from '@azimuth/common';
import type { RateLimiter } from '@azimuth/common';

import type { BodySink } from '../store/shard-store';

/** The bytes for which a repair upload takes tokens at a time, so that uploads interleave. */
export const REPAIR_PIECE_BYTES = 256 * 1024;

/**
 * Receives a body piece by piece at a limited rate. If a whole shard were charged at once, the debt
 * could last minutes at the lowest rate, and all other repairs would be refused meanwhile. The
 * caller has already paid for the first piece.
 */
export class RateLimitedBody implements BodySink {
  readonly #sink: BodySink;
  readonly #limiter: RateLimiter;
  /** Bytes received but not yet charged to the rate limiter. Negative while prepaid. */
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

  /** Waits for the sink, then charges the received bytes to the rate limiter. Never rejects. */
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
