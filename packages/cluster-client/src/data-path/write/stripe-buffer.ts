import { required } from '@azimuth/common';

import type { BodyMemory } from '../body-memory';
import type { WriteOptions } from '../data-path';
import type { Allocation, StripePool } from '../stripe-pool';

/** The buffer that a streamed upload holds from start to end, and reuses for each stripe (B1). */
export class StripeBuffer {
  readonly #pool: StripePool;
  readonly #sender: string | undefined;
  #current: Allocation | null;

  private constructor(pool: StripePool, first: Allocation, sender: string | undefined) {
    this.#pool = pool;
    this.#current = first;
    this.#sender = sender;
  }

  /** Waits for upload memory and returns the buffer. @throws StoreError OVERLOADED, CANCELLED */
  static async admit(
    memory: BodyMemory,
    sizeBytes: number,
    upload: WriteOptions,
  ): Promise<StripeBuffer> {
    return new StripeBuffer(memory.uploads, await memory.admit(sizeBytes, upload), upload.sender);
  }

  /**
   * Returns the memory offset for the next stripe. If the upload has switched to a placement group
   * with larger stripes, frees the buffer and waits for a larger one.
   *
   * @throws StoreError CANCELLED
   */
  async offsetFor(sizeBytes: number, signal: AbortSignal): Promise<number> {
    if (this.#current === null || this.#current.sizeBytes < sizeBytes) {
      this.free();
      this.#current = await this.#pool.allocate(sizeBytes, this.#sender, signal);
    }
    return this.#current.offset;
  }

  /** Switches to a new buffer; the caller must free the returned old one. Null if memory is low. */
  trySwap(): Allocation | null {
    const old = required(this.#current, 'stripe buffer');
    const next = this.#pool.isTight ? null : this.#pool.tryAllocate(old.sizeBytes, this.#sender);
    if (next === null) return null;
    this.#current = next;
    return old;
  }

  free(): void {
    this.#current?.free();
    this.#current = null;
  }
}
