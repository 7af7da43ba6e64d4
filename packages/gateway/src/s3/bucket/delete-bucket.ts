import { readUsage } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import { abortUpload, isVersioned, locateObject, requireFreshView } from '@azimuth/objects';
import { hasApplyVersion, METADATA_CHARGES_SINCE, sumUsages } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { isImporting, S3Error, windowMsOf } from '@azimuth/s3-protocol';

import { inEachGroup, requireBucket } from '../bucket-access';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';

const UPLOADS_PAGE_LENGTH = 1000;

/**
 * Marks the bucket as deleting, fences it against writes in every index group, and then removes it
 * if it is empty, or else lifts the fences. If the gateway crashes or an index group fails in
 * between, a background job in the curator finishes the deletion or lifts the fences.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteBucket.html
 */
export const deleteBucket: Operation = {
  name: 'DeleteBucket',

  async handle(request, context) {
    await requireFreshView(context, request.signal);
    const bucket = await requireBucket(request, context);
    if (isImporting(bucket)) {
      const message = 'The bucket is being imported. An operator must finish the import first.';
      throw new S3Error('InvalidBucketState', {}, { message });
    }
    // Check before fencing the bucket, so that a doomed attempt does not block its writers.
    if (await hasObjects(bucket, request, context)) throw notEmpty(bucket, true);

    const { mark } = await context.changeLimiter.change(bucket, () =>
      markDeleting(bucket, { isDeleting: true }, context),
    );
    const isEmpty = await fenceBucket(bucket, mark, context);
    if (!isEmpty) {
      await rollBack(bucket, mark, context);
      throw notEmpty(bucket, await hasObjects(bucket, request, context));
    }
    await abortUploads(bucket, context);
    await remove(bucket, mark, context);
    return { status: 204 };
  },
};

async function hasObjects(
  bucket: BucketRecord,
  request: S3Request,
  context: OperationContext,
): Promise<boolean> {
  const args = { bucketId: bucket.bucketId, prefix: '', delimiter: '', after: null, limit: 1 };
  const pages = await inEachGroup(context, (group) =>
    context.metadata.queryIndex(group, 'ListObjects', args, { signal: request.signal }),
  );
  return pages.some((page) => page.entries.length > 0);
}

/** Blocks writes to the bucket for deletion attempt `mark`. Returns true if it has no versions. */
async function fenceBucket(
  { bucketId }: BucketRecord,
  mark: number,
  context: OperationContext,
): Promise<boolean> {
  const responses = await inEachGroup(context, (group) =>
    context.metadata.index(group, 'FenceBucket', { bucketId, isFenced: true, mark }),
  );
  return responses.every((response) => !response.hasVersions);
}

/**
 * Cancels the bucket deletion attempt numbered `mark`, and only then unblocks writes. A concurrent
 * DeleteBucket may be using the same number, and may have found the bucket empty. It must not be
 * able to remove the bucket once writes resume.
 */
async function rollBack(
  bucket: BucketRecord,
  mark: number,
  context: OperationContext,
): Promise<void> {
  await markDeleting(bucket, { isDeleting: false, mark }, context);
  const args = { bucketId: bucket.bucketId, isFenced: false, mark };
  await inEachGroup(context, (group) => context.metadata.index(group, 'FenceBucket', args));
}

/**
 * True if the bucket is configured to keep deleted versions recoverable, but holds none now. The
 * caller must have blocked writes to the bucket, or the answer could become stale.
 */
async function hasEmptyWindow(bucket: BucketRecord, context: OperationContext): Promise<boolean> {
  const { settings } = context.view.map();
  if (!hasApplyVersion(settings, METADATA_CHARGES_SINCE) || windowMsOf(bucket, context.view) === 0)
    return false;
  return sumUsages(await readUsage(context, [bucket], 0)).kept.versions === 0;
}

async function remove(
  bucket: BucketRecord,
  mark: number,
  context: OperationContext,
): Promise<void> {
  const { name, bucketId } = bucket;
  const isEmpty = await hasEmptyWindow(bucket, context);
  try {
    await context.metadata.root('RemoveBucket', {
      name,
      bucketId,
      mark,
      ...(isEmpty && { isEmpty }),
    });
  } catch (error) {
    if (!hasCode(error, 'INVALID_ARGUMENT')) throw error;
    // A concurrent DeleteBucket found an object, and cleared the bucket's "being deleted" mark.
    await rollBack(bucket, mark, context);
    throw notEmpty(bucket, true);
  }
}

async function markDeleting(
  { name, bucketId }: BucketRecord,
  change: { readonly isDeleting: true } | { readonly isDeleting: false; readonly mark: number },
  context: OperationContext,
): Promise<{ readonly mark: number }> {
  try {
    return await context.metadata.root('MarkBucketDeleting', { name, bucketId, ...change });
  } catch (error) {
    if (!hasCode(error, 'BUCKET_NOT_FOUND')) throw error;
    throw new S3Error('NoSuchBucket', { BucketName: name }, { cause: error });
  }
}

/** Aborts all multipart uploads of a bucket that is being deleted and already rejects writes. */
async function abortUploads(bucket: BucketRecord, context: OperationContext): Promise<void> {
  const { bucketId } = bucket;
  await inEachGroup(context, async (group) => {
    // Always list from the start, because the loop below removes every upload that it lists.
    const args = { bucketId, prefix: '', after: null, limit: UPLOADS_PAGE_LENGTH };
    let isTruncated = true;
    while (isTruncated) {
      const page = await context.metadata.queryIndex(group, 'ListUploads', args);
      for (const { key, uploadId } of page.uploads) {
        await abortUpload(locateObject(bucket, key, context), uploadId, context);
      }
      isTruncated = page.isTruncated;
    }
  });
}

function notEmpty(bucket: BucketRecord, hasCurrentObjects: boolean): S3Error {
  const { message } = new S3Error('BucketNotEmpty');
  const hint = ' You must delete all versions in the bucket.';
  const isOnlyVersions = isVersioned(bucket) && !hasCurrentObjects;
  return new S3Error(
    'BucketNotEmpty',
    { BucketName: bucket.name },
    { message: isOnlyVersions ? message + hint : message },
  );
}
