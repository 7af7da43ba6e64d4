import type { ClusterView } from '@azimuth/clients';
import { FairSemaphore, limitReached, Pace } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

const LIMITS = { bytesPerSecond: 2 * 1024 * 1024, operationsPerSecond: 1 };
/** Nearly all buckets are smaller, and their changes never wait. */
const FREE_BYTES = 16 * 1024;
/** The entry that ends an upload takes about as long for a part as a change for so many bytes. */
const BYTES_PER_PART = 512;
const WAIT_MS_MAX = 5_000;
/** Changes to buckets that are under way. One account has 8 of them at most. */
const CHANGES = { permits: 128, share: 1 / 16 };

/**
 * Paces the small requests of each account that cost the metadata much, because all accounts would
 * wait for them. A change to a bucket stores its whole record and sends it to all nodes. The end of
 * an upload removes all its parts in one entry.
 */
export class ChangePace {
  readonly #clock: Clock;
  readonly #view: Pick<ClusterView, 'knownBucket'>;
  readonly #slots = new FairSemaphore(CHANGES);
  /** By owner. */
  readonly #paces = new Map<string, Pace>();
  /** A refused change must cost next to nothing. */
  readonly #sizes = new WeakMap<BucketRecord, number>();

  constructor({ clock, view }: { clock: Clock; view: Pick<ClusterView, 'knownBucket'> }) {
    this.#clock = clock;
    this.#view = view;
  }

  /**
   * Runs a command that stores the record of a bucket, when its turn has come. It pays for the size
   * that the record has then: many requests may have begun while the bucket was still empty.
   *
   * @param addedBytes by how much the command can make the record grow
   * @throws StoreError OVERLOADED
   */
  async change<Result>(
    { name, owner }: Pick<BucketRecord, 'name' | 'owner'>,
    command: () => Promise<Result>,
    addedBytes = 0,
  ): Promise<Result> {
    const startMs = this.#clock.monotonicMs();
    const release = await this.#slots.acquire(owner);
    try {
      const waitedMs = Math.round(this.#clock.monotonicMs() - startMs);
      if (waitedMs > WAIT_MS_MAX) throw limitReached('bucketChangeWaitMs', waitedMs, WAIT_MS_MAX);
      const present = this.#view.knownBucket(name);
      const sizeBytes = present === null ? 0 : this.#sizeBytesOf(present);
      await this.#take(owner, sizeBytes + addedBytes, WAIT_MS_MAX - waitedMs);
      return await command();
    } finally {
      release();
    }
  }

  /** Resolves when an upload may be completed or aborted. @throws StoreError OVERLOADED */
  takeParts(bucket: BucketRecord, partsCount: number): Promise<void> {
    return this.#take(bucket.owner, partsCount * BYTES_PER_PART, WAIT_MS_MAX);
  }

  async #take(owner: string, costBytes: number, waitMaxMs: number): Promise<void> {
    const bytes = costBytes - FREE_BYTES;
    if (bytes <= 0) return;
    const pace = this.#paces.get(owner) ?? new Pace(this.#clock, LIMITS);
    this.#paces.set(owner, pace);
    await pace.take({ bytes, operations: 0 }, { waitMaxMs });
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
