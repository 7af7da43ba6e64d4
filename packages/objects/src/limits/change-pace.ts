import { Pace } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

const LIMITS = { bytesPerSecond: 2 * 1024 * 1024, operationsPerSecond: 1 };
/** Nearly all buckets are smaller, and their changes never wait. */
const FREE_BYTES = 16 * 1024;
/** The entry that ends an upload takes about as long for a part as a change for so many bytes. */
const BYTES_PER_PART = 512;
const WAIT_MS_MAX = 5_000;

/**
 * Paces the small requests of each account that cost the metadata much, because all accounts would
 * wait for them. A change to a bucket stores its whole record and sends it to all nodes. The end of
 * an upload removes all its parts in one entry.
 */
export class ChangePace {
  readonly #clock: Clock;
  /** By owner. */
  readonly #paces = new Map<string, Pace>();
  /** A refused change must cost next to nothing. */
  readonly #sizes = new WeakMap<BucketRecord, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the bucket may be changed. @throws StoreError OVERLOADED */
  take(bucket: BucketRecord): Promise<void> {
    return this.#take(bucket, this.#sizeBytesOf(bucket));
  }

  /** Resolves when an upload may be completed or aborted. @throws StoreError OVERLOADED */
  takeParts(bucket: BucketRecord, partsCount: number): Promise<void> {
    return this.#take(bucket, partsCount * BYTES_PER_PART);
  }

  async #take({ owner }: BucketRecord, costBytes: number): Promise<void> {
    const bytes = costBytes - FREE_BYTES;
    if (bytes <= 0) return;
    const pace = this.#paces.get(owner) ?? new Pace(this.#clock, LIMITS);
    this.#paces.set(owner, pace);
    await pace.take({ bytes, operations: 0 }, { waitMaxMs: WAIT_MS_MAX });
  }

  #sizeBytesOf(bucket: BucketRecord): number {
    const sizeBytes =
      this.#sizes.get(bucket) ??
      Object.entries(bucket.configurations).reduce(
        (sum, [name, document]) => sum + name.length + Buffer.byteLength(document),
        0,
      );
    this.#sizes.set(bucket, sizeBytes);
    return sizeBytes;
  }
}
