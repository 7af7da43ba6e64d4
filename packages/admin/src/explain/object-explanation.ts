import { mapLimited, StoreError } from '@azimuth/common';
import { describeReason, groupDurability, isDiskReadable, weakestLosses } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { indexGroupOfKey } from '@azimuth/records';
import type { BlobRef, BucketRecord, MetadataStatus, VersionBody } from '@azimuth/records';

import { bucketNamed } from '../buckets/bucket-records';
import { requireMap } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { askMetadataNodes } from '../metadata-answers';
import type { KnownMetadataNode } from '../metadata-answers';
import { metadataDurability, stated } from '../status/durability-statement';
import type {
  BlobExplanation,
  Explanation,
  ShardExplanation,
  VersionsExplanation,
} from './explanation';

const ANSWER_TIMEOUT_MS = 5_000;
/**
 * Limits the work: each version of a large object has thousands of shards to read. Use --version-id
 * for further versions.
 */
const VERSIONS_MAX = 100;
const VERSIONS_AT_ONCE = 4;

export interface ObjectAddress {
  readonly bucket: string;
  readonly key: string;
}

/** The cluster state that all explanations need. We read it only once. */
export interface ExplainedCluster {
  readonly cluster: ClusterAccess;
  readonly map: ClusterMap;
  readonly metadataNodes: readonly KnownMetadataNode[];
  readonly statuses: readonly MetadataStatus[];
}

/** @throws StoreError UNAVAILABLE */
export async function explainedCluster(cluster: ClusterAccess): Promise<ExplainedCluster> {
  const [map, answers] = await Promise.all([
    requireMap(cluster),
    askMetadataNodes(cluster, ANSWER_TIMEOUT_MS),
  ]);
  return { cluster, map, ...answers };
}

/**
 * Explains one version. A null `versionId` selects the current version.
 *
 * @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE
 */
export async function explain(
  cluster: ClusterAccess,
  address: ObjectAddress,
  versionId: string | null,
): Promise<Explanation> {
  const explained = await explainedCluster(cluster);
  const record = await bucketNamed(cluster, address.bucket);
  return explainVersion(explained, record, address.key, versionId);
}

/**
 * Explains the versions of a key, newest first, at most {@link VERSIONS_MAX}.
 *
 * @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE
 */
export async function explainVersions(
  cluster: ClusterAccess,
  { bucket, key }: ObjectAddress,
): Promise<VersionsExplanation> {
  const explained = await explainedCluster(cluster);
  const record = await bucketNamed(cluster, bucket);
  const { entries } = await cluster.metadata.queryIndex(
    indexGroupOfKey({ bucketId: record.bucketId, key }, explained.map.settings.indexGroups),
    'ListVersions',
    {
      bucketId: record.bucketId,
      prefix: key,
      delimiter: '',
      after: null,
      limit: VERSIONS_MAX + 1,
    },
    { timeoutMs: ANSWER_TIMEOUT_MS },
  );
  // The query matches a prefix, but the key itself sorts before all longer keys.
  const found = entries.filter((entry) => entry.key === key);
  if (found.length === 0) throw new StoreError('KEY_NOT_FOUND', { bucket, key });
  const versions = await mapLimited(
    found.slice(0, VERSIONS_MAX),
    VERSIONS_AT_ONCE,
    ({ versionId }) => explainVersion(explained, record, key, versionId),
  );
  return { bucket, key, versions, isTruncated: found.length > VERSIONS_MAX };
}

async function explainVersion(
  explained: ExplainedCluster,
  { bucketId, name }: BucketRecord,
  key: string,
  versionId: string | null,
): Promise<Explanation> {
  const { cluster, map, metadataNodes, statuses } = explained;
  const indexGroup = indexGroupOfKey({ bucketId, key }, map.settings.indexGroups);
  const found = await cluster.metadata.queryIndex(
    indexGroup,
    'GetVersion',
    { bucketId, key, versionId, withBody: true },
    { timeoutMs: ANSWER_TIMEOUT_MS },
  );
  if (found === null) throw new StoreError('KEY_NOT_FOUND', { bucket: name, key });
  const metadata =
    metadataDurability({ metadataNodes, statuses }).find(({ group }) => group === indexGroup) ??
    null;
  const blobs = await explainBlobs(explained, found.body);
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

async function explainBlobs(
  explained: ExplainedCluster,
  body: VersionBody | null,
): Promise<BlobExplanation[]> {
  const blobs: BlobExplanation[] = [];
  // One blob at a time: a large object has thousands of blobs, and we read all of their shards.
  for (const blob of body?.blobs ?? []) blobs.push(await explainBlob(explained, blob));
  return blobs;
}

async function explainBlob(
  { cluster, map }: ExplainedCluster,
  blob: BlobRef,
): Promise<BlobExplanation> {
  const known = map.groups.get(blob.pgId);
  const slots = known?.slots ?? [];
  const shards = await Promise.all(
    slots.map(async (diskId, shardIndex): Promise<ShardExplanation> => {
      const disk = map.disks.get(diskId);
      const node = map.nodes.get(disk?.nodeId ?? '');
      const shard = { diskId, blobId: blob.blobId, shardIndex };
      const presence =
        node === undefined ? 'unreachable' : await cluster.storage.verifyShard(node, shard);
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
