import { readReplicationBacklog } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import { replicationOf } from '@azimuth/s3-protocol';

import { bucketNamed, listBuckets } from '../buckets/bucket-records';
import type { WithMetadata } from '../buckets/bucket-records';
import { PARALLEL_MAX } from '../cluster-access';

/** What replication still has to copy of a bucket. */
export type ReplicationReport = Awaited<ReturnType<typeof reportOf>>;

interface IndexedCluster extends WithMetadata {
  readonly indexGroups: readonly string[];
}

/**
 * Reports on one bucket, or on all buckets that have a replication configuration.
 *
 * @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE
 */
export async function replicationReports(
  cluster: IndexedCluster,
  name: string | undefined,
  nowMs: number,
): Promise<readonly ReplicationReport[]> {
  const buckets =
    name === undefined
      ? (await listBuckets(cluster)).filter(({ configurations }) => 'replication' in configurations)
      : [await bucketNamed(cluster, name)];
  return mapLimited(buckets, PARALLEL_MAX, (bucket) => reportOf(cluster, bucket, nowMs));
}

async function reportOf(
  { metadata, indexGroups }: IndexedCluster,
  bucket: BucketRecord,
  nowMs: number,
) {
  const { name, bucketId } = bucket;
  const rules = replicationOf(bucket)?.rules ?? [];
  const backlog = await readReplicationBacklog(metadata, { indexGroups, bucketId, rules });
  const scans = backlog.scans
    .filter(({ finishedMs }) => finishedMs === null)
    .map(({ purpose, startedMs, result }) => ({
      purpose,
      startedMs,
      /** The existing versions queued for replication so far. */
      requested: result ?? { versions: 0, bytes: 0 },
    }));
  const oldest = backlog.oldest.map((copy) => ({
    ...copy,
    secondsBehind: Math.max(0, nowMs - copy.sinceMs) / 1_000,
  }));
  return {
    bucket: name,
    /** The backlog of each rule, including removed rules with unfinished copies. */
    rules: backlog.rules,
    /** The oldest version not yet replicated, for each destination that has a backlog. */
    oldest,
    /** Running curator scans that queue existing versions for replication. */
    scans,
    /** Destinations for which `replication verify --repair` was started but has not finished. */
    unrepaired: backlog.repair?.result ?? [],
  };
}
