import { indexGroupsOf } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import type { BlobRef, BucketRecord, ListVersionEntry } from '@azimuth/records';
import { outagePolicyOf } from '@azimuth/s3-protocol';

import { IN_TIME, PARALLEL_MAX } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import type { Call } from '../operation';
import { collectRepairs } from '../status/collect-repairs';
import {
  BLOBS_SHOWN_MAX,
  degradedBlobs,
  durabilityStatement,
  metadataDurability,
  profileDurability,
  weakestOf,
} from '../status/durability-statement';
import type { DurabilityInputs, LossStatement } from '../status/durability-statement';
import { explainedCluster } from './object-explanation';

/** Maximum versions to list in each index group, in one query. */
const LISTED_PER_GROUP_MAX = 1_000;
/** Maximum versions sampled from a bucket to find out where its data is stored. */
const READ_MAX = 256;
/** Sampling stops after this many blobs. One multipart version alone can have 10,000. */
const BLOBS_MAX = 50_000;

/** Where one object version's bytes are stored, sampled to estimate its bucket's durability. */
export interface SampledVersion {
  readonly isDeleteMarker: boolean;
  readonly hasInline: boolean;
  readonly blobs: readonly Pick<BlobRef, 'pgId'>[];
}

export type BucketExplanation = ReturnType<typeof summarizeBucket>;

export interface BucketSample {
  readonly versionsListed: number;
  readonly isListComplete: boolean;
  readonly versions: readonly SampledVersion[];
}

/** Explains a bucket's durability. @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function explainBucket(call: Call, bucket: string): Promise<BucketExplanation> {
  const { map, metadataNodes, statuses, record } = await explainedCluster(call, bucket);
  const groups = indexGroupsOf(map);
  const [sample, repairs] = await Promise.all([
    sampleBucket(call, record, groups),
    collectRepairs(call, groups),
  ]);
  return summarizeBucket(record, sample, { map, metadataNodes, statuses, repairs });
}

/** Reports which hardware failures the sampled versions of a bucket would survive. Pure. */
export function summarizeBucket(
  record: BucketRecord,
  sample: BucketSample,
  responses: DurabilityInputs,
) {
  const { map, repairs } = responses;
  const { versions } = sample;
  const blobs = versions.flatMap((version) => version.blobs);
  const used = new Set(blobs.map(({ pgId }) => pgId));
  const profiles = profileDurability(map, (pgId) => used.has(pgId));
  const blobsAtRisk =
    repairs && degradedBlobs(map, repairs).filter(({ object }) => object?.bucket === record.name);
  const metadata = metadataDurability(responses);
  return {
    bucket: record.name,
    versioning: record.versioning,
    outagePolicy: outagePolicyOf(record),
    sample: {
      versionsListed: sample.versionsListed,
      versionsRead: versions.length,
      blobsRead: blobs.length,
      isComplete: sample.isListComplete && versions.length === sample.versionsListed,
    },
    versions: {
      deleteMarkers: versions.filter(({ isDeleteMarker }) => isDeleteMarker).length,
      inline: versions.filter(({ hasInline, blobs: { length } }) => hasInline && length === 0)
        .length,
      inBlobs: versions.filter(({ blobs: { length } }) => length > 0).length,
    },
    profiles,
    blobsAtRisk: blobsAtRisk?.slice(0, BLOBS_SHOWN_MAX) ?? null,
    metadata,
    atLeast: atLeast(responses),
    ...weakestOf([...profiles, ...(blobsAtRisk ?? []), ...metadata]),
  };
}

/** The failures that all data in the cluster survives, and so any bucket. Null if unknown. */
function atLeast(responses: DurabilityInputs): LossStatement | null {
  const { losses, survives, blobsAtRiskTotal, blobsInspected } = durabilityStatement(responses);
  if (blobsAtRiskTotal === null || blobsAtRiskTotal !== blobsInspected) return null;
  return { losses, survives };
}

async function sampleBucket(
  { metadata }: Pick<ClusterAccess, 'metadata'>,
  { bucketId }: BucketRecord,
  groups: readonly string[],
): Promise<BucketSample> {
  const readMax = Math.max(1, Math.floor(READ_MAX / groups.length));
  let blobs = 0;
  const samples = await mapLimited(groups, PARALLEL_MAX, async (group) => {
    const page = { bucketId, prefix: '', delimiter: '', after: null, limit: LISTED_PER_GROUP_MAX };
    const listed = await metadata.queryIndex(group, 'ListVersions', page, IN_TIME);
    const chosen = evenlySpaced(listed.entries, readMax);
    const found = await mapLimited(chosen, 1, async ({ key, versionId }) => {
      if (blobs >= BLOBS_MAX) return null;
      const query = { bucketId, key, versionId, withBody: true };
      const version = await metadata.queryIndex(group, 'GetVersion', query, IN_TIME);
      blobs += version?.body?.blobs.length ?? 0;
      return version;
    });
    return { count: listed.entries.length, isTruncated: listed.isTruncated, found };
  });
  return {
    versionsListed: samples.reduce((sum, { count }) => sum + count, 0),
    isListComplete: samples.every(({ isTruncated }) => !isTruncated),
    // Skip versions that were deleted after they were listed.
    versions: samples
      .flatMap(({ found }) => found)
      .filter((version) => version !== null)
      .map(({ head, body }) => ({
        isDeleteMarker: head.isDeleteMarker,
        hasInline: body?.inline != null,
        blobs: body?.blobs ?? [],
      })),
  };
}

/**
 * Picks `count` evenly spaced entries, starting with the first. Returns all when there are fewer.
 */
export function evenlySpaced(
  entries: readonly ListVersionEntry[],
  count: number,
): readonly ListVersionEntry[] {
  if (entries.length <= count) return entries;
  return Array.from(
    { length: count },
    (_, i) => entries[Math.floor((i * entries.length) / count)],
  ).filter((entry) => entry !== undefined);
}
