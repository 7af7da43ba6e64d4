import { readUsage } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { sumUsages } from '@azimuth/records';
import type { BucketRecord, DeletedBucket, MeteredUsage } from '@azimuth/records';

export interface UsageAccess {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
}

interface Batch {
  /** The buckets to sum, by id. Callers add their own, which the cluster view may still lack. */
  readonly buckets: Map<string, Pick<BucketRecord, 'bucketId'>>;
  nowMs: number;
  readonly usage: Promise<MeteredUsage>;
}

/**
 * Reads account usage. Each account has at most one read in flight, as it may cover 10,000 buckets.
 * Callers that arrive meanwhile share the next read, and so see all earlier commits.
 */
export class AccountUsage {
  readonly #access: UsageAccess;
  /** By bucket owner, the usage read that has not started yet. New callers share its result. */
  readonly #waiting = new Map<string, Batch>();
  readonly #last = new Map<string, Promise<MeteredUsage>>();
  /** Each owner's deleted buckets, cached per cluster map version to save root Raft queries. */
  readonly #deleted = new Map<string, { version: number; buckets: readonly DeletedBucket[] }>();

  constructor(access: UsageAccess) {
    this.#access = access;
  }

  /** Sums the usage of all buckets of `bucket.owner`, plus quota held for unfinished writes. */
  read(bucket: BucketRecord, nowMs: number): Promise<MeteredUsage> {
    const batch = this.#waiting.get(bucket.owner) ?? this.#open(bucket.owner);
    batch.buckets.set(bucket.bucketId, bucket);
    batch.nowMs = Math.min(batch.nowMs, nowMs);
    return batch.usage;
  }

  /** Lists the owner's deleted buckets, whose retained versions still count against the quota. */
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
