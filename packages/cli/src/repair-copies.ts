import type { MetadataClient } from '@azimuth/clients';
import { hasCode, lookUp, mapLimited, StoreError } from '@azimuth/common';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/proto';
import type { BucketRecord, ReplicationState } from '@azimuth/proto';

import type { Verdict, VersionVerdict } from './compare-versions';
import { destinationsOf } from './verify-copies';

const REPAIRED: ReadonlySet<Verdict> = new Set(['missing', 'different', 'failed']);
const KEYS_IN_PARALLEL = 16;
const BATCH_VERSIONS = 10_000;

interface Cluster {
  readonly metadata: MetadataClient;
  readonly indexGroups: readonly string[];
}

/** Asks again for the copies that a comparison finds missing, different or failed. */
export class CopyRepair {
  readonly #cluster: Cluster;
  readonly #bucket: BucketRecord;
  readonly #destination: string;
  /** The ids of versions by key, newest first. */
  readonly #batch = new Map<string, string[]>();
  #batchVersions = 0;
  #requested = 0;

  /** @throws StoreError INVALID_ARGUMENT when no worker would make the copies */
  constructor(cluster: Cluster, bucket: BucketRecord, destination: string) {
    if (!destinationsOf(bucket).includes(destination)) {
      throw new StoreError('INVALID_ARGUMENT', {
        reason: `bucket ${bucket.name} has no replication rule for ${destination}`,
      });
    }
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#destination = destination;
  }

  /** Takes the verdicts in the order of the comparison. */
  async add({ verdict, key, versionId }: VersionVerdict): Promise<void> {
    if (!REPAIRED.has(verdict)) return;
    if (this.#batchVersions === BATCH_VERSIONS) await this.#requestBatch();
    const versionIds = this.#batch.get(key) ?? [];
    versionIds.push(versionId);
    this.#batch.set(key, versionIds);
    this.#batchVersions += 1;
  }

  /** Returns the number of versions for which it has asked. */
  async finish(): Promise<number> {
    await this.#requestBatch();
    if (this.#requested > 0) {
      // Our events must not move the recovery point, and events from before a walk do not.
      const { name: bucket, bucketId } = this.#bucket;
      const walk = { bucket, bucketId, purpose: 'replication-pending' } as const;
      await this.#cluster.metadata.root('BeginWalk', walk);
    }
    return this.#requested;
  }

  /** Oldest first, because a plain S3 store orders versions by their arrival. */
  async #requestBatch(): Promise<void> {
    await mapLimited([...this.#batch], KEYS_IN_PARALLEL, async ([key, versionIds]) => {
      for (const versionId of versionIds.reverse()) await this.#request(key, versionId);
    });
    this.#batch.clear();
    this.#batchVersions = 0;
  }

  async #request(key: string, versionId: string): Promise<void> {
    const { metadata, indexGroups } = this.#cluster;
    const { bucketId } = this.#bucket;
    const group = indexGroupOfSlot(indexSlotOfKey(bucketId, key), indexGroups.length);
    const at = { bucketId, key, versionId };
    const found = await metadata.queryIndex(group, 'GetVersion', { ...at, withBody: false });
    const rule = lookUp(found?.head.replication, this.#destination)?.rule;
    if (found === null || rule === undefined) return;
    const state: ReplicationState = { rule, status: 'PENDING' };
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
