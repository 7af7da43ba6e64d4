import { StoreError } from '@azimuth/common';

/** The part of the memory that others leave which one sender may hold, as in `SharedPlaces`. */
const SENDER_SHARE_MAX = 7 / 8;

/**
 * Limits the buffer memory of all requests together. An upload holds its buffers for as long as its
 * client likes, so no account may take all of them.
 */
export class InFlightBytes {
  readonly #maxBytes: number;
  /** Senders that hold nothing are not in the map. */
  readonly #heldBytes = new Map<string | undefined, number>();
  #usedBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Reserves `sizeBytes`. The returned function releases them.
   *
   * @throws StoreError OVERLOADED, because an early refusal is better than swapping.
   */
  reserve(sizeBytes: number, sender?: string): () => void {
    const heldBytes = this.#heldBytes.get(sender) ?? 0;
    const share = sender === undefined || heldBytes === 0 ? 1 : SENDER_SHARE_MAX;
    if (heldBytes + sizeBytes > share * (this.#maxBytes - this.#usedBytes + heldBytes)) {
      throw new StoreError('OVERLOADED', { usedBytes: this.#usedBytes });
    }
    this.#hold(sender, sizeBytes);
    let isHeld = true;
    return () => {
      if (isHeld) this.#hold(sender, -sizeBytes);
      isHeld = false;
    };
  }

  #hold(sender: string | undefined, sizeBytes: number): void {
    const heldBytes = (this.#heldBytes.get(sender) ?? 0) + sizeBytes;
    if (heldBytes === 0) this.#heldBytes.delete(sender);
    else this.#heldBytes.set(sender, heldBytes);
    this.#usedBytes += sizeBytes;
  }
}
