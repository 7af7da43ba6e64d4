import { mapLimited, StoreError } from '@azimuth/common';
import { describeReason, groupDurability, isDiskReadable, weakestLosses } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { indexGroupOfKey } from '@azimuth/records';
import type { BlobRef, BucketRecord } from '@azimuth/records';

import { bucketNamed } from '../buckets/bucket-records';
import { IN_TIME } from '../cluster-access';
import { askMetadataNodes } from '../metadata-answers';
import type { MetadataAnswers } from '../metadata-answers';
import type { Call } from '../operation';
import { metadataDurability, stated } from '../status/durability-statement';
import type {
  BlobExplanation,
  Explanation,
  ShardExplanation,
  VersionsExplanation,
} from './explanation';

/**
 * Limits the work: each version of a large object has thousands of shards to read. Use --version-id
 * for further versions.
 */
const VERSIONS_MAX = 100;
const VERSIONS_AT_ONCE = 4;

interface ObjectAddress {
  readonly bucket: string;
  readonly key: string;
}

/** The cluster state that all explanations need. We read it only once. */
export interface ExplainedCluster extends MetadataAnswers {
  readonly call: Call;
  readonly map: ClusterMap;
  readonly record: BucketRecord;
}

/** @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function explainedCluster(call: Call, bucket: string): Promise<ExplainedCluster> {
  const answers = await askMetadataNodes(call);
  return { call, map: call.view.map(), record: await bucketNamed(call, bucket), ...answers };
}

/**
 * Explains one version. Without `versionId`, it is the current one.
 *
 * @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE
 */
export async function explainObject(
  call: Call,
  { bucket, key, versionId }: ObjectAddress & { readonly versionId?: string | undefined },
): Promise<Explanation> {
  return explainVersion(await explainedCluster(call, bucket), key, versionId ?? null);
}

/**
 * Explains the versions of a key, newest first, at most {@link VERSIONS_MAX}.
 *
 * @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE
 */
export async function explainVersions(
  call: Call,
  { bucket, key }: ObjectAddress,
): Promise<VersionsExplanation> {
  const explained = await explainedCluster(call, bucket);
  const { bucketId } = explained.record;
  const { entries } = await call.metadata.queryIndex(
    indexGroupOfKey({ bucketId, key }, explained.map.settings.indexGroups),
    'ListVersions',
    { bucketId, prefix: key, delimiter: '', after: null, limit: VERSIONS_MAX + 1 },
    IN_TIME,
  );
  // The query matches a prefix, but the key itself sorts before all longer keys.
  const found = entries.filter((entry) => entry.key === key);
  if (found.length === 0) throw new StoreError('KEY_NOT_FOUND', { bucket, key });
  const versions = await mapLimited(
    found.slice(0, VERSIONS_MAX),
    VERSIONS_AT_ONCE,
    ({ versionId }) => explainVersion(explained, key, versionId),
  );
  return { bucket, key, versions, isTruncated: found.length > VERSIONS_MAX };
}

async function explainVersion(
  explained: ExplainedCluster,
  key: string,
  versionId: string | null,
): Promise<Explanation> {
  const { call, map, record } = explained;
  const { bucketId, name } = record;
  const indexGroup = indexGroupOfKey({ bucketId, key }, map.settings.indexGroups);
  const found = await call.metadata.queryIndex(
    indexGroup,
    'GetVersion',
    { bucketId, key, versionId, withBody: true },
    IN_TIME,
  );
  if (found === null) throw new StoreError('KEY_NOT_FOUND', { bucket: name, key });
  const metadata = metadataDurability(explained).find(({ group }) => group === indexGroup) ?? null;
  const blobs: BlobExplanation[] = [];
  // One blob at a time: a large object has thousands of blobs, and we read all of their shards.
  for (const blob of found.body?.blobs ?? []) blobs.push(await explainBlob(explained, blob));
  const parts = [...blobs, ...(metadata === null ? [] : [metadata])];
  return {
    bucket: name,
    head: found.head,
    indexGroup,
    metadata,
    inlineBytes: found.body?.inline?.length ?? null,
    blobs,
    ...stated(weakestLosses(parts.map(({ losses }) => losses))),
  };
}

async function explainBlob(
  { call, map }: ExplainedCluster,
  blob: BlobRef,
): Promise<BlobExplanation> {
  call.signal.throwIfAborted();
  const known = map.groups.get(blob.pgId);
  const slots = known?.slots ?? [];
  const shards = await Promise.all(
    slots.map(async (diskId, shardIndex): Promise<ShardExplanation> => {
      const disk = map.disks.get(diskId);
      const node = map.nodes.get(disk?.nodeId ?? '');
      const shard = { blobId: blob.blobId, shardIndex };
      const presence =
        node === undefined ? 'unreachable' : await call.storage.verifyShard(node, diskId, shard);
      const { nodeId = '?', zone = '?' } = disk ?? {};
      return { shardIndex, zone, nodeId, diskId, presence };
    }),
  );
  const missing = shards
    .filter(({ presence, diskId }) => presence !== 'intact' && isDiskReadable(map, diskId))
    .map(({ shardIndex }) => shardIndex);
  const { profile, isReduced } = blob;
  const backfill = known?.backfill ?? null;
  const { zones, survival, reasons } = groupDurability(
    map,
    { slots, profile, isReduced, backfill },
    missing,
  );
  return {
    blobId: blob.blobId,
    pgId: blob.pgId,
    profile: `${profile.k}+${profile.m}`,
    sizeBytes: blob.sizeBytes,
    isReduced,
    zone: known?.zone ?? null,
    shards,
    zones,
    risk: survival.risk,
    fatalZones: survival.fatalZones,
    reasons: reasons.map(describeReason),
    ...stated(survival.losses),
  };
}
