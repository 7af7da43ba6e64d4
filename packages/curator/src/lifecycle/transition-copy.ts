import { ciphertextOf, rewriteBody } from '@azimuth/cluster-client';
import { required, StoreError } from '@azimuth/common';
import { groupClassOf } from '@azimuth/placement';
import { encryptedSize, indexGroupOfKey, indexSlotOfKey } from '@azimuth/records';
import type { BlobRef, BucketRecord, CommittedData, VersionHead } from '@azimuth/records';
import {
  isArchived,
  lifecycleStamp,
  outagePolicyOf,
  spreadOf,
  storageClassOf,
} from '@azimuth/s3-protocol';

import type { CuratorContext } from '../curator-context';

/**
 * Writes and verifies a copy of a version's data for another storage class or Intelligent-Tiering
 * tier. Returns null if the data can stay as it is.
 *
 * @throws StoreError PRECONDITION_FAILED when the version is gone; the errors of `rewriteBody`
 */
export async function transitionCopy(
  { metadata, view, dataPath, keys, signal }: CuratorContext,
  bucket: BucketRecord,
  head: VersionHead,
  target: Pick<VersionHead, 'storageClass' | 'accessTier'>,
): Promise<CommittedData | null> {
  const { key, versionId } = head;
  const { bucketId } = bucket;
  const query = { bucketId, key, versionId, withBody: true };
  const indexGroup = indexGroupOfKey(query, view.map().settings.indexGroups);
  const found = await metadata.queryIndex(indexGroup, 'GetVersion', query, { signal });
  if (found?.body == null || lifecycleStamp(found.head) !== lifecycleStamp(head)) {
    throw new StoreError('PRECONDITION_FAILED', { condition: 'lifecycle' });
  }
  const map = view.map();
  const placement = placementOf(bucket, { ...head, accessTier: undefined, ...target });
  const { storageClass, spread, isCompressed } = placement;
  const {
    body,
    head: { encryption },
  } = found;
  const hasPackedStream = body.streams?.some(({ plainBytes }) => plainBytes !== undefined) === true;
  const isPacked = isArchived(head) && head.transitionedMs !== undefined;
  const isInPlace = ({ pgId, plainBytes }: BlobRef): boolean => {
    const group = map.groups.get(pgId);
    return (
      group !== undefined &&
      group.storageClass === groupClassOf(map, storageClass) &&
      (group.zone === undefined) === (spread === 'zones') &&
      (isCompressed ? isPacked : plainBytes === undefined && !hasPackedStream)
    );
  };
  if (body.blobs.every(isInPlace)) return null;
  const options = { ...placement, signal };
  if (encryption === undefined) return rewriteBody(dataPath, body, options);
  // Changing the compression needs the plaintext. Only SSE-S3 decrypts without a tenant's key.
  if (encryption.mode === 'SSE-S3' && (isCompressed || hasPackedStream)) {
    return rewriteBody(
      (await keys.open({ bucket, key }, encryption)).over(dataPath),
      body,
      options,
    );
  }
  const streams = required(body.streams, 'streams');
  const stored = { ...options, sizeBytes: encryptedSize(streams), isCompressed: false };
  return { ...(await rewriteBody(dataPath, ciphertextOf(body), stored)), streams };
}

/** Returns the write options for a version's data: storage class, zone spread and compression. */
export function placementOf(bucket: BucketRecord, head: VersionHead) {
  const storageClass = storageClassOf(head);
  return {
    sizeBytes: head.sizeBytes,
    indexSlot: indexSlotOfKey(bucket.bucketId, head.key),
    outagePolicy: outagePolicyOf(bucket),
    storageClass,
    spread: spreadOf(storageClass),
    isCompressed: isArchived(head),
  };
}
