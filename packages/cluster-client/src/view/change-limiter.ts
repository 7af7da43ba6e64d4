import {
  ADMISSION_TIMEOUT_MS,
  Demand,
  FairSemaphore,
  getOrAdd,
  limitReached,
  RateLimiter,
  sumOf,
} from '@azimuth/common';
import type { Clock, Siblings } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import type { ClusterView } from './cluster-view';

const LIMITS = { bytesPerSecond: 2 * 1024 * 1024 };
/** Only a record update's bytes above this are rate-limited. Most bucket records are smaller. */
const FREE_BYTES = 16 * 1024;
/** Completing or aborting an upload counts as this many bytes of metadata writes per part. */
const BYTES_PER_PART = 512;
const WAIT_MS_MAX = 5_000;
/** Longest time that completing or aborting a multipart upload waits for the rate limit. */
const UPLOAD_END_WAIT_MS_MAX = ADMISSION_TIMEOUT_MS;
/** Limit on concurrent requests through {@link ChangeLimiter}, over all accounts. */
const CHANGES_MAX = 128;
const CHANGES_OF_ACCOUNT_MAX = 8;

/**
 * Rate-limits, per account, small requests that cause enough metadata work to delay other accounts.
 * Changing a bucket or a KMS key rewrites its whole record and sends it to all nodes. Completing or
 * aborting a multipart upload removes all its part records in one Raft entry.
 */
export class ChangeLimiter {
  readonly #clock: Clock;
  readonly #view: Pick<ClusterView, 'knownBucket'>;
  readonly #semaphore = new FairSemaphore({
    permits: CHANGES_MAX,
    share: CHANGES_OF_ACCOUNT_MAX / CHANGES_MAX,
  });
  readonly #demand: Demand;
  readonly #limiters = new Map<string, RateLimiter>();
  /** Cached record sizes, so that rejecting a change does not require serializing the record. */
  readonly #sizes = new WeakMap<BucketRecord, number>();

  constructor(parts: {
    readonly clock: Clock;
    readonly view: Pick<ClusterView, 'knownBucket'>;
    readonly siblings?: Siblings | undefined;
  }) {
    this.#clock = parts.clock;
    this.#view = parts.view;
    this.#demand = new Demand('change-pace', parts);
  }

  /**
   * Runs a command that rewrites a bucket's record, within the rate limit. It is charged by the
   * record's size when its turn comes, because commands queued before it may enlarge the record.
   *
   * @param addedBytes by how much the command can make the record grow
   * @throws StoreError OVERLOADED
   */
  change<Result>(
    { name, owner }: Pick<BucketRecord, 'name' | 'owner'>,
    command: () => Promise<Result>,
    addedBytes = 0,
  ): Promise<Result> {
    return this.#run(owner, 1, command, () => this.#sizeBytesOf(name) + addedBytes);
  }

  /**
   * Runs `command`, a compare-and-set on a cluster-wide document, within `owner`'s rate limit. An
   * account runs one at a time, as retries after conflicts would load the shared root Raft group.
   *
   * @param documentOf returns the current document, whose size is charged to the rate limit
   * @throws StoreError OVERLOADED
   */
  changeDocument<Result>(
    owner: string,
    command: () => Promise<Result>,
    documentOf: () => unknown,
  ): Promise<Result> {
    // Count the size twice against the rate limit: a compare-and-set sends the old and new value.
    const costBytes = (): number => 2 * JSON.stringify(documentOf() ?? null).length;
    return this.#run(owner, CHANGES_OF_ACCOUNT_MAX, command, costBytes);
  }

  /** Rate-limits completing or aborting an upload, by its parts. @throws StoreError OVERLOADED */
  takeParts(bucket: BucketRecord, partsCount: number): Promise<void> {
    return this.#take(bucket.owner, partsCount * BYTES_PER_PART, UPLOAD_END_WAIT_MS_MAX);
  }

  #run<Result>(
    owner: string,
    permits: number,
    command: () => Promise<Result>,
    costBytes: () => number,
  ): Promise<Result> {
    const startMs = this.#clock.monotonicMs();
    const run = async (): Promise<Result> => {
      const waitedMs = Math.round(this.#clock.monotonicMs() - startMs);
      if (waitedMs > WAIT_MS_MAX) throw limitReached('changeWaitMs', waitedMs, WAIT_MS_MAX);
      await this.#take(owner, costBytes(), WAIT_MS_MAX - waitedMs);
      return command();
    };
    return this.#semaphore.run(run, owner, permits);
  }

  async #take(owner: string, costBytes: number, waitMaxMs: number): Promise<void> {
    const bytes = costBytes - FREE_BYTES;
    if (bytes <= 0) return;
    const share = (): number => this.#demand.claim(owner);
    const limiter = getOrAdd(
      this.#limiters,
      owner,
      () => new RateLimiter(this.#clock, LIMITS, share),
    );
    await limiter.take({ bytes }, { waitMaxMs });
  }

  #sizeBytesOf(bucketName: string): number {
    const bucket = this.#view.knownBucket(bucketName);
    if (bucket === null) return 0;
    return getOrAdd(this.#sizes, bucket, () => {
      const documents = Object.entries(bucket.configurations);
      return sumOf(documents.map(([name, document]) => name.length + Buffer.byteLength(document)));
    });
  }
}
