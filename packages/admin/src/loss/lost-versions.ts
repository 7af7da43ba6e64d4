import { hash } from 'node:crypto';

import { isLocked } from '@azimuth/s3-protocol';

import { listBuckets } from '../buckets/bucket-records';
import type { Call } from '../operation';
import type { BlobReference } from './loss-candidates';

/** Size limit of the set that keeps a version with several lost parts from being reported twice. */
const DEDUPLICATED_MAX = 200_000;

/** A version, or a part of an open upload, with at least one lost blob. */
export interface LostVersion {
  readonly bucket: string;
  readonly isBucketDeleted: boolean;
  readonly key: string;
  /**
   * `kept`: deleted, but still recoverable. `part`: in an unfinished multipart upload. `unknown`:
   * not found, because it was just deleted or its key has too many versions to search.
   */
  readonly state: 'current' | 'noncurrent' | 'kept' | 'part' | 'unknown';
  readonly versionId: string | null;
  readonly uploadId: string | null;
  readonly partNumber: number | null;
  readonly sizeBytes: number;
  readonly isLocked: boolean;
  /** True when the loss was accepted before this call. */
  readonly isAccepted: boolean;
}

/** Returns a function that finds the versions of a lost blob, except those it has returned before. */
export async function versionFinder(call: Call) {
  const { metadata, clock, signal } = call;
  const deleted = await metadata.queryRoot('ListDeletedBuckets', {});
  const all = [...deleted, ...(await listBuckets(call))];
  const buckets = new Map(all.map((bucket) => [bucket.bucketId, bucket]));
  const seen = new Set<string>();
  return async (indexGroup: string, reference: BlobReference): Promise<LostVersion[]> => {
    const { bucketId, key, sequence: bodyId, uploadId, partNumber } = reference.owner;
    const bucket = buckets.get(bucketId);
    const common = {
      bucket: bucket?.name ?? bucketId,
      isBucketDeleted: bucket === undefined || 'deletedMs' in bucket,
      key,
      versionId: null,
      uploadId,
      partNumber,
      sizeBytes: reference.blob.sizeBytes,
      isLocked: false,
      isAccepted: reference.isLost === true,
    };
    if (bodyId === null) return [{ ...common, state: 'part' }];
    const query = { bucketId, key, bodyId };
    const holders = await metadata.queryIndex(indexGroup, 'ListBodyHolders', query, { signal });
    if (holders.length === 0) return [{ ...common, state: 'unknown' }];
    // Hash the id, so that long keys take no extra memory.
    const id = hash('sha256', [bucketId, bodyId, common.isAccepted, key].join('/'), 'base64');
    if (seen.has(id)) return [];
    const hasOtherBlobs = holders.some(
      (each) => each.partsCount > 1 || each.sizeBytes > common.sizeBytes,
    );
    if (hasOtherBlobs && seen.size < DEDUPLICATED_MAX) seen.add(id);
    return holders.map(({ state, versionId, sizeBytes, ...lock }) => ({
      ...common,
      state,
      versionId,
      sizeBytes,
      isLocked: isLocked(lock, clock.wallMs()),
    }));
  };
}
