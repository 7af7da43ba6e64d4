import { replicationOf } from '@azimuth/bucket-rules';
import { readReplicationBacklog } from '@azimuth/clients';
import type { MetadataClient } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import type {
  BucketRecord,
  CopyRequests,
  PendingCopy,
  RuleBacklog,
  WalkPurpose,
} from '@azimuth/records';

import { bucketNamed } from '../buckets/bucket-records';
import { unrepairedOf } from './repair-copies';

const PARALLEL_MAX = 8;
const PAGE_BUCKETS = 500;

/** What replication still has to copy of a bucket. */
export interface ReplicationReport {
  readonly bucket: string;
  /** All rules, and removed rules that have left copies undone. */
  readonly rules: readonly RuleBacklog[];
  /** For each destination that waits for copies, the version that waits longest. */
  readonly oldest: readonly (PendingCopy & { readonly secondsBehind: number })[];
  /** The curator asks for more copies of versions that are not new. */
  readonly walks: readonly RunningWalk[];
  /** Destinations whose `verify --repair` still runs, or was cut off. */
  readonly unrepaired: readonly string[];
}

interface RunningWalk {
  readonly purpose: WalkPurpose;
  readonly startedMs: number;
  /** The versions for which it has asked for copies so far. */
  readonly requested: CopyRequests;
}

interface Cluster {
  readonly metadata: MetadataClient;
  readonly indexGroups: readonly string[];
}

/**
 * Reports on one bucket, or on all buckets that have a replication configuration.
 *
 * @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE
 */
export async function replicationReports(
  cluster: Cluster,
  name: string | undefined,
  nowMs: number,
): Promise<readonly ReplicationReport[]> {
  const buckets =
    name === undefined ? await replicatedBuckets(cluster) : [await bucketNamed(cluster, name)];
  return mapLimited(buckets, PARALLEL_MAX, (bucket) => reportOf(cluster, bucket, nowMs));
}

async function replicatedBuckets({ metadata }: Cluster): Promise<readonly BucketRecord[]> {
  const found: BucketRecord[] = [];
  let after: string | null = null;
  do {
    const query = { after, prefix: '', limit: PAGE_BUCKETS };
    const page: { readonly buckets: readonly BucketRecord[]; readonly isTruncated: boolean } =
      await metadata.queryRoot('ListBuckets', query);
    found.push(...page.buckets.filter((bucket) => replicationOf(bucket) !== null));
    after = page.isTruncated ? (page.buckets.at(-1)?.name ?? null) : null;
  } while (after !== null);
  return found;
}

async function reportOf(
  { metadata, indexGroups }: Cluster,
  bucket: BucketRecord,
  nowMs: number,
): Promise<ReplicationReport> {
  const { name, bucketId } = bucket;
  const rules = replicationOf(bucket)?.rules ?? [];
  const backlog = await readReplicationBacklog(metadata, { indexGroups, bucketId, rules });
  const walks = backlog.walks
    .filter(({ finishedMs }) => finishedMs === null)
    .map(({ purpose, startedMs, result }) => ({
      purpose,
      startedMs,
      requested: result === '' ? { versions: 0, bytes: 0 } : (JSON.parse(result) as CopyRequests),
    }));
  const oldest = backlog.oldest.map((copy) => ({
    ...copy,
    secondsBehind: Math.max(0, nowMs - copy.sinceMs) / 1_000,
  }));
  return {
    bucket: name,
    rules: backlog.rules,
    oldest,
    walks,
    unrepaired: unrepairedOf(backlog.repair),
  };
}
