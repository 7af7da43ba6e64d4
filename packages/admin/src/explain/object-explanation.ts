import { listingGroupOf } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import { describeReason, groupDurability, isDiskReadable } from '@azimuth/placement';
import { indexGroupOfKey } from '@azimuth/records';
import type { BlobRef } from '@azimuth/records';

import { bucketNamed } from '../buckets/bucket-records';
import { IN_TIME } from '../cluster-access';
import { queryMetadataNodes } from '../metadata-status';
import type { Call } from '../operation';
import { metadataDurability, stated, weakestOf } from '../status/durability-statement';

/** Maximum versions explained per key. A large object has thousands of shards to read. */
const VERSIONS_MAX = 100;
/** The report adds no more versions once it covers this many blobs, at about 1 KB per blob. */
const BLOBS_MAX = 10_000;

interface ObjectAddress {
  readonly bucket: string;
  readonly key: string;
}

export type Explanation = Awaited<ReturnType<typeof explainVersion>>;
export type BlobExplanation = Awaited<ReturnType<typeof explainBlob>>;
type ExplainedCluster = Awaited<ReturnType<typeof explainedCluster>>;

/** Reads cluster state for `explainVersion`. @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function explainedCluster(call: Call, bucket: string) {
  const responses = await queryMetadataNodes(call);
  return { call, map: call.view.map(), record: await bucketNamed(call, bucket), ...responses };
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
 * Reports the location and durability of a key's newest {@link VERSIONS_MAX} versions.
 *
 * @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE
 */
export async function explainVersions(call: Call, { bucket, key }: ObjectAddress) {
  const explained = await explainedCluster(call, bucket);
  const { bucketId } = explained.record;
  const { entries } = await call.metadata.queryIndex(
    listingGroupOf({ bucketId, key }, explained.map),
    'ListVersions',
    { bucketId, prefix: key, delimiter: '', after: null, limit: VERSIONS_MAX + 1 },
    IN_TIME,
  );
  // Drop longer keys with this prefix. They sort last, so they cannot crowd out `key`.
  const found = entries.filter((entry) => entry.key === key);
  if (found.length === 0) throw new StoreError('KEY_NOT_FOUND', { bucket, key });
  const versions: Explanation[] = [];
  let blobs = 0;
  for (const { versionId } of found.slice(0, VERSIONS_MAX)) {
    const version = await explainVersion(explained, key, versionId);
    versions.push(version);
    blobs += version.blobs.length;
    if (blobs >= BLOBS_MAX) break;
  }
  return { bucket, key, versions, isTruncated: found.length > versions.length };
}

/** Where one version is stored, and which losses it survives now. */
async function explainVersion(explained: ExplainedCluster, key: string, versionId: string | null) {
  const { call, map, record } = explained;
  const { bucketId, name } = record;
  const indexGroup = indexGroupOfKey({ bucketId, key }, map.settings.indexGroups);
  const query = { bucketId, key, versionId, withBody: true };
  const found = await call.metadata.queryIndex(indexGroup, 'GetVersion', query, IN_TIME);
  if (found === null) throw new StoreError('KEY_NOT_FOUND', { bucket: name, key });
  const metadata = metadataDurability(explained).find(({ group }) => group === indexGroup) ?? null;
  const blobs: BlobExplanation[] = [];
  // One blob at a time: a large object has thousands of blobs, and we read all of their shards.
  for (const blob of found.body?.blobs ?? []) blobs.push(await explainBlob(explained, blob));
  const { versionId: id, isDeleteMarker, sizeBytes, storageClass, lastModifiedMs } = found.head;
  return {
    bucket: name,
    /** The version head without ETag, tags or metadata, which operators must not see. */
    head: { key, versionId: id, isDeleteMarker, sizeBytes, storageClass, lastModifiedMs },
    indexGroup,
    /** Durability of the Raft group that holds the object's metadata; null if no voter responds. */
    metadata,
    /** Size of a body that is stored in the metadata itself; null for a body in blobs. */
    inlineBytes: found.body?.inline?.length ?? null,
    blobs,
    ...weakestOf(metadata === null ? blobs : [...blobs, metadata]),
  };
}

/** Verifies a blob's shards, and reports where they are and which failures the blob survives. */
async function explainBlob({ call, map }: ExplainedCluster, blob: BlobRef) {
  call.signal.throwIfAborted();
  const known = map.groups.get(blob.pgId);
  const slots = known?.slots ?? [];
  const shards = await Promise.all(
    slots.map(async (diskId, shardIndex) => {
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
  const group = { slots, profile, isReduced, backfill: known?.backfill ?? null };
  const { zones, survival, reasons } = groupDurability(map, group, missing);
  return {
    blobId: blob.blobId,
    pgId: blob.pgId,
    profile: `${profile.k}+${profile.m}`,
    sizeBytes: blob.sizeBytes,
    isReduced,
    /** The zone of a blob that is stored in a single zone and is lost with it. */
    zone: known?.zone ?? null,
    shards,
    zones,
    risk: survival.risk,
    fatalZones: survival.fatalZones,
    reasons: reasons.map(describeReason),
    ...stated(survival.losses),
  };
}
