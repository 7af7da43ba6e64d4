import { hasCode } from '@azimuth/common';
import type { Pace } from '@azimuth/common';

import type { BodySink } from '../store/shard-store';

/**
 * A repair upload waits for the pace after each piece of this size, so that other uploads get their
 * turn.
 */
export const PACED_PIECE_BYTES = 256 * 1024;

/**
 * Receives a body piece by piece at a limited pace. If a whole shard were charged at once, the debt
 * could last minutes at the lowest rate, and all other repairs would be refused meanwhile. The
 * caller has already paid for the first piece.
 */
export class PacedBody implements BodySink {
  readonly #sink: BodySink;
  readonly #pace: Pace;
  /** Received but unpaid bytes. Negative while bytes are paid in advance. */
  #owedBytes = -PACED_PIECE_BYTES;

  constructor(sink: BodySink, pace: Pace) {
    this.#sink = sink;
    this.#pace = pace;
  }

  room(): Uint8Array {
    return this.#sink.room();
  }

  fill(count: number): Promise<void> | undefined {
    const isRoomAgain = this.#sink.fill(count);
    this.#owedBytes += count;
    if (this.#owedBytes < PACED_PIECE_BYTES) return isRoomAgain;
    return this.#settle(isRoomAgain);
  }

  /** Never rejects. */
  async #settle(isRoomAgain: Promise<void> | undefined): Promise<void> {
    await isRoomAgain;
    const bytes = this.#owedBytes;
    this.#owedBytes = 0;
    try {
      await this.#pace.take({ bytes, operations: 0 });
    } catch (error) {
      // Too many callers wait for the pace. Continue now and pay for these bytes with the next
      // piece.
      if (hasCode(error, 'OVERLOADED')) this.#owedBytes += bytes;
    }
  }
}
