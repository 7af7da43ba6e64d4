import { replicationOf } from '@azimuth/bucket-rules';
import { readReplicationBacklog } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import type {
  BucketRecord,
  CopyRequests,
  PendingCopy,
  RuleBacklog,
  ScanPurpose,
} from '@azimuth/records';

import { bucketNamed, listBuckets } from '../buckets/bucket-records';
import { PARALLEL_MAX } from '../cluster-access';
import type { IndexedCluster } from './verify-copies';

/** What replication still has to copy of a bucket. */
export interface ReplicationReport {
  readonly bucket: string;
  /** All rules, and removed rules that have left copies undone. */
  readonly rules: readonly RuleBacklog[];
  /** For each destination that waits for copies, the version that waits longest. */
  readonly oldest: readonly (PendingCopy & { readonly secondsBehind: number })[];
  /** The curator asks for more copies of versions that are not new. */
  readonly scans: readonly RunningScan[];
  /** Destinations whose `verify --repair` still runs, or was cut off. */
  readonly unrepaired: readonly string[];
}

interface RunningScan {
  readonly purpose: ScanPurpose;
  readonly startedMs: number;
  /** The versions for which it has asked for copies so far. */
  readonly requested: CopyRequests;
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
      ? (await listBuckets(cluster)).filter((bucket) => replicationOf(bucket) !== null)
      : [await bucketNamed(cluster, name)];
  return mapLimited(buckets, PARALLEL_MAX, (bucket) => reportOf(cluster, bucket, nowMs));
}

async function reportOf(
  { metadata, indexGroups }: IndexedCluster,
  bucket: BucketRecord,
  nowMs: number,
): Promise<ReplicationReport> {
  const { name, bucketId } = bucket;
  const rules = replicationOf(bucket)?.rules ?? [];
  const backlog = await readReplicationBacklog(metadata, { indexGroups, bucketId, rules });
  const scans = backlog.scans
    .filter(({ finishedMs }) => finishedMs === null)
    .map(({ purpose, startedMs, result }) => ({
      purpose,
      startedMs,
      requested: result ?? { versions: 0, bytes: 0 },
    }));
  const oldest = backlog.oldest.map((copy) => ({
    ...copy,
    secondsBehind: Math.max(0, nowMs - copy.sinceMs) / 1_000,
  }));
  return {
    bucket: name,
    rules: backlog.rules,
    oldest,
    scans,
    unrepaired: backlog.repair?.result ?? [],
  };
}
