import { readUsage } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { sumUsages } from '@azimuth/records';
import type { BucketRecord, DeletedBucket, MeteredUsage } from '@azimuth/records';

interface UsageAccess {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
}

/** The callers that share one read. */
interface Batch {
  /** By id. The view may not have the bucket of a caller yet. */
  readonly buckets: Map<string, Pick<BucketRecord, 'bucketId'>>;
  nowMs: number;
  readonly usage: Promise<MeteredUsage>;
}

/**
 * Reads the usage of accounts. That takes the counters of up to 10,000 buckets, so an account has
 * one read under way at most. Callers that come meanwhile share the next one. Each therefore sees
 * all that was committed before its call.
 */
export class AccountUsage {
  readonly #access: UsageAccess;
  /** By owner: the batch that has not begun, and the last one until it has ended. */
  readonly #waiting = new Map<string, Batch>();
  readonly #last = new Map<string, Promise<MeteredUsage>>();
  /** By owner. They change only with the view, so most reads need not ask the root group. */
  readonly #deleted = new Map<string, { version: number; buckets: readonly DeletedBucket[] }>();

  constructor(access: UsageAccess) {
    this.#access = access;
  }

  /** The sum over all buckets of the owner, with the reservations that last at `nowMs`. */
  read(bucket: BucketRecord, nowMs: number): Promise<MeteredUsage> {
    const batch = this.#waiting.get(bucket.owner) ?? this.#open(bucket.owner);
    batch.buckets.set(bucket.bucketId, bucket);
    batch.nowMs = Math.min(batch.nowMs, nowMs);
    return batch.usage;
  }

  /** What the recovery windows of deleted buckets hold still counts. */
  async #deletedOf(owner: string): Promise<readonly DeletedBucket[]> {
    const { version } = this.#access.view.map();
    const known = this.#deleted.get(owner);
    if (known?.version === version) return known.buckets;
    const buckets = await this.#access.metadata.queryRoot('ListDeletedBuckets', { owner });
    this.#deleted.set(owner, { version, buckets });
    return buckets;
  }

  #open(owner: string): Batch {
    const begin = async (): Promise<MeteredUsage> => {
      this.#waiting.delete(owner);
      for (const bucket of this.#access.view.buckets()) {
        if (bucket.owner === owner) batch.buckets.set(bucket.bucketId, bucket);
      }
      try {
        for (const each of await this.#deletedOf(owner)) batch.buckets.set(each.bucketId, each);
        return sumUsages(await readUsage(this.#access, [...batch.buckets.values()], batch.nowMs));
      } finally {
        if (!this.#waiting.has(owner)) this.#last.delete(owner);
      }
    };
    const usage = (this.#last.get(owner) ?? Promise.resolve()).then(begin, begin);
    const batch: Batch = { buckets: new Map(), nowMs: Infinity, usage };
    this.#waiting.set(owner, batch);
    this.#last.set(owner, usage);
    return batch;
  }
}
