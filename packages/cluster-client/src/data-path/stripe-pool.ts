import { FairSemaphore, limitReached, StoreError } from '@azimuth/common';
import type { Clock, FairSemaphoreOptions, QueueTimeout } from '@azimuth/common';
import type { Arena } from '@azimuth/erasure';

export interface StripePoolOptions extends Required<Pick<FairSemaphoreOptions, 'share'>> {
  readonly arena: Arena;
  /** The most that all allocations together may hold. */
  readonly budgetBytes: number;
  /** Most concurrent allocations. This also bounds transfers, and so their file descriptors. */
  readonly allocationsMax: number;
  /** Allocations end at or below this offset of the arena. */
  readonly endMax?: number;
  readonly clock: Clock;
}

/** A range of the codec's memory. Its bytes are not cleared. */
export interface Allocation {
  readonly offset: number;
  readonly sizeBytes: number;
  /** Call it exactly once, when no I/O uses the range any more. */
  free(): void;
}

/** Pool usage above which callers skip optional buffers, as more would add no throughput. */
const TIGHT_BYTES_MAX = 64 * 1024 * 1024;
/** Retry interval of an allocation when enough memory is free, but it is too fragmented. */
const RETRY_MS = 10;

/** Allocates ranges of the codec's memory within a budget, through a fair queue. */
export class StripePool {
  readonly #options: StripePoolOptions;
  readonly #budget: FairSemaphore;
  #usedBytes = 0;

  constructor(options: StripePoolOptions) {
    this.#options = options;
    this.#budget = new FairSemaphore({ permits: options.budgetBytes, share: options.share });
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waitingCount(): number {
    return this.#budget.waitingCount;
  }

  /** True when memory is low, so callers should allocate only what they need to make progress. */
  get isTight(): boolean {
    return this.#usedBytes > Math.min(TIGHT_BYTES_MAX, this.#options.budgetBytes / 2);
  }

  /**
   * Returns null unless the memory is available at once.
   *
   * @param account the account to charge for the memory; absent for the cluster's own work
   */
  tryAllocate(sizeBytes: number, account?: string): Allocation | null {
    const release = this.#budget.tryAcquire(account, this.#chargeOf(sizeBytes));
    const allocation = release && this.#take(sizeBytes, release);
    if (allocation === null) release?.();
    return allocation;
  }

  /**
   * Waits for memory; without `timeout`, for as long as it takes.
   *
   * @throws StoreError OVERLOADED after `timeout`, or for more than the whole budget; CANCELLED
   */
  async allocate(
    sizeBytes: number,
    account?: string,
    signal?: AbortSignal,
    timeout?: QueueTimeout,
  ): Promise<Allocation> {
    const { budgetBytes, clock } = this.#options;
    if (sizeBytes > budgetBytes) throw limitReached('bodyMemoryBytes', sizeBytes, budgetBytes);
    const charge = this.#chargeOf(sizeBytes);
    const release =
      this.#budget.tryAcquire(account, charge) ??
      (await this.#budget.acquire(account, charge, signal, timeout));
    for (let leftMs = timeout?.timeoutMs ?? Infinity; leftMs > 0; leftMs -= RETRY_MS) {
      if (signal?.aborted === true) break;
      const allocation = this.#take(sizeBytes, release);
      if (allocation !== null) return allocation;
      await clock.sleep(RETRY_MS);
    }
    release();
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    throw limitReached('bodyMemoryBytes', this.#usedBytes, budgetBytes);
  }

  /** A buffer's cost in the budget. The minimum cost allows at most `allocationsMax` buffers. */
  #chargeOf(sizeBytes: number): number {
    const { budgetBytes, allocationsMax } = this.#options;
    return Math.max(sizeBytes, Math.floor(budgetBytes / allocationsMax));
  }

  #take(sizeBytes: number, release: () => void): Allocation | null {
    const { arena, endMax } = this.#options;
    const offset = arena.allocate(sizeBytes, endMax);
    if (offset === null) return null;
    this.#usedBytes += sizeBytes;
    const free = (): void => {
      arena.free(offset);
      this.#usedBytes -= sizeBytes;
      release();
    };
    return { offset, sizeBytes, free };
  }
}
