import { Pace } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/proto';

const LIMITS = { bytesPerSecond: 2 * 1024 * 1024, operationsPerSecond: 1 };
/** Nearly all buckets are smaller, and their changes never wait. */
const FREE_BYTES = 16 * 1024;
const WAIT_MS_MAX = 5_000;

/**
 * Paces the changes of each account to its large buckets. Every change stores the whole record of
 * the bucket and sends it to all nodes. So a small request can cost megabytes, and all accounts
 * would wait for that.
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
  async take(bucket: BucketRecord): Promise<void> {
    const { owner } = bucket;
    const bytes = this.#sizeBytesOf(bucket) - FREE_BYTES;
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
