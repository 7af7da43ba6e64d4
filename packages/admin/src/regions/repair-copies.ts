import { findScan } from '@azimuth/cluster-client';
import { getOrAdd, hasCode, invalidArgument, lookUp, mapLimited } from '@azimuth/common';
import { indexGroupOfKey } from '@azimuth/records';
import type { BucketRecord, ReplicationState } from '@azimuth/records';

import type { ViewedCluster } from '../buckets/bucket-records';
import type { Verdict, VersionVerdict } from './compare-versions';
import { destinationsOf } from './verify-copies';

const REPAIRED: ReadonlySet<Verdict> = new Set(['missing', 'different', 'failed']);
const KEYS_IN_PARALLEL = 16;
const BATCH_VERSIONS = 10_000;
const PURPOSE = 'replication-repair';

/**
 * Requeues the versions whose replica is missing, different or failed. At the first one, it durably
 * marks the bucket as under repair until `finish`. While so marked, the bucket does not report that
 * replication is complete up to any time.
 */
export class CopyRepair {
  readonly #cluster: ViewedCluster;
  readonly #bucket: BucketRecord;
  readonly #destination: string;
  /** Version ids to be queued for replication again, by key, newest first. */
  readonly #batch = new Map<string, string[]>();
  #batchVersions = 0;
  #requested = 0;
  #hasGap = false;

  /** @throws StoreError INVALID_ARGUMENT if no replication rule has this destination */
  constructor(cluster: ViewedCluster, bucket: BucketRecord, destination: string) {
    if (!destinationsOf(bucket).includes(destination)) {
      throw invalidArgument(`bucket ${bucket.name} has no replication rule for ${destination}`);
    }
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#destination = destination;
  }

  /** Queues a version for repair if its verdict needs one. Add a key's versions newest first. */
  async add({ verdict, key, versionId }: VersionVerdict): Promise<void> {
    if (!REPAIRED.has(verdict)) return;
    if (!this.#hasGap) await this.#record(true);
    this.#hasGap = true;
    if (this.#batchVersions === BATCH_VERSIONS) await this.#requestBatch();
    getOrAdd(this.#batch, key, () => []).push(versionId);
    this.#batchVersions += 1;
  }

  /** Flushes the last batch and marks the repair as ended. Returns how many it has requeued. */
  async finish(): Promise<number> {
    await this.#requestBatch();
    await this.#record(false);
    return this.#requested;
  }

  /** Records that `verify --repair` has begun (`isOpen`) or ended for this destination. */
  async #record(isOpen: boolean): Promise<void> {
    const { metadata } = this.#cluster;
    const { name: bucket, bucketId } = this.#bucket;
    const at = { bucketId, purpose: PURPOSE } as const;
    if (isOpen) await metadata.root('BeginBucketScan', { ...at, bucket });
    const scan = await findScan(metadata, at);
    if (scan?.finishedMs !== null) return;
    const others = destinationsOf(this.#bucket).filter(
      (name) => name !== this.#destination && scan.result?.includes(name) === true,
    );
    const open = isOpen ? [...others, this.#destination] : others;
    const progress = { afterKey: null, result: open, isFinished: open.length === 0 };
    await metadata.root('SaveBucketScan', { ...at, revision: scan.revision, ...progress });
  }

  /** Queues versions for replication oldest first: third-party S3 stores order them by arrival. */
  async #requestBatch(): Promise<void> {
    await mapLimited([...this.#batch], KEYS_IN_PARALLEL, async ([key, versionIds]) => {
      for (const versionId of versionIds.reverse()) await this.#request(key, versionId);
    });
    this.#batch.clear();
    this.#batchVersions = 0;
  }

  async #request(key: string, versionId: string): Promise<void> {
    const { metadata, view } = this.#cluster;
    const { bucketId } = this.#bucket;
    const at = { bucketId, key, versionId };
    const group = indexGroupOfKey(at, view.map().settings.indexGroups);
    const found = await metadata.queryIndex(group, 'GetVersion', { ...at, withBody: false });
    const rule = lookUp(found?.head.replication, this.#destination)?.rule;
    if (found === null || rule === undefined) return;
    const state: ReplicationState = { rule, status: 'PENDING', isRepair: true };
    const replication = { states: { [this.#destination]: state }, changedMs: 0 };
    const args = { ...at, sequence: found.head.sequence, replication };
    try {
      await metadata.index(group, 'UpdateVersion', args);
      this.#requested += 1;
    } catch (error) {
      // The version was deleted meanwhile.
      if (!hasCode(error, 'KEY_NOT_FOUND')) throw error;
    }
  }
}
