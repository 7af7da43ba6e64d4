import { StoreError, Tally } from '@azimuth/common';

/** The part of the memory that others leave which one sender may hold, as in `SharedPlaces`. */
const SENDER_SHARE_MAX = 7 / 8;

/**
 * Limits the buffer memory of all requests together. An upload holds its buffers for as long as its
 * client likes, so no account may take all of them.
 */
export class InFlightBytes {
  readonly #maxBytes: number;
  readonly #heldBytes = new Tally<string | undefined>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#heldBytes.total;
  }

  /**
   * Reserves `sizeBytes`. The returned function releases them.
   *
   * @throws StoreError OVERLOADED, because an early refusal is better than swapping.
   */
  reserve(sizeBytes: number, sender?: string): () => void {
    const heldBytes = this.#heldBytes.of(sender);
    const share = sender === undefined || heldBytes === 0 ? 1 : SENDER_SHARE_MAX;
    if (heldBytes + sizeBytes > share * this.#heldBytes.leftFor(sender, this.#maxBytes)) {
      throw new StoreError('OVERLOADED', { usedBytes: this.#heldBytes.total });
    }
    this.#heldBytes.add(sender, sizeBytes);
    let isHeld = true;
    return () => {
      if (isHeld) this.#heldBytes.add(sender, -sizeBytes);
      isHeld = false;
    };
  }
}
