import { invalidArgument, StoreError } from '@azimuth/common';
import type { BucketRecord, DeletedBucket } from '@azimuth/records';
import { KEY_BYTES_MAX, parseIsoDate } from '@azimuth/s3-protocol';

import type { WithMetadata } from '../buckets/bucket-records';
import { text } from '../operation';
import type { Fields } from '../operation';

/** Input fields for a live or deleted bucket. `id` chooses among those with the same name. */
export const BUCKET_OR_DELETED = { bucket: text, id: text.optional() };
type Named = Fields<typeof BUCKET_OR_DELETED>;

/** Input field for an object key or key prefix. */
export const keyText = text.refine((key) => Buffer.byteLength(key) <= KEY_BYTES_MAX, 'too long');

/** Parses an ISO 8601 time to epoch milliseconds. @throws StoreError INVALID_ARGUMENT */
export function requireTime(time: string): number {
  const timeMs = parseIsoDate(time);
  if (timeMs !== null && timeMs >= 0) return timeMs;
  throw invalidArgument(
    'the time is not in ISO 8601, or has no zone',
    'write a time such as 2026-03-01T12:00:00Z or 2026-03-01T13:00:00+01:00',
  );
}

/** Finds a live bucket, or else a deleted one. @throws StoreError if none or several match */
export async function bucketOrDeleted(
  call: WithMetadata,
  named: Named,
): Promise<BucketRecord | DeletedBucket> {
  const bucket = await call.metadata.queryRoot('GetBucket', { name: named.bucket });
  if (bucket !== null && bucket.bucketId === (named.id ?? bucket.bucketId)) return bucket;
  return deletedBucket(call, named);
}

/** Finds a deleted bucket. @throws StoreError BUCKET_NOT_FOUND; INVALID_ARGUMENT if ambiguous */
export async function deletedBucket(call: WithMetadata, named: Named): Promise<DeletedBucket> {
  const [found, other] = await deletedBucketsNamed(call, named);
  const hint = '`azimuth bucket recovery-window list` shows the deleted buckets and their ids';
  if (other !== undefined)
    throw invalidArgument('several deleted buckets have this name; choose one with --id', hint);
  if (found !== undefined) return found;
  const reason = 'no recovery window keeps such a bucket';
  throw new StoreError('BUCKET_NOT_FOUND', { bucket: named.bucket, reason, hint });
}

export async function deletedBucketsNamed(
  { metadata }: WithMetadata,
  { bucket, id }: Named,
): Promise<readonly DeletedBucket[]> {
  const all = await metadata.queryRoot('ListDeletedBuckets', {});
  return all.filter(({ name, bucketId }) => name === bucket && bucketId === (id ?? bucketId));
}
