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
 * Marks the bucket, fences it in every index group, and then removes it, or lifts the fences again.
 * Behind the fences nothing can be added, so an empty bucket stays empty. When a gateway dies in
 * between or a group fails, the curator finishes the deletion, or lifts the fences.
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
    // Check first without fences, so that writers of a bucket in use do not notice this attempt.
    if (await hasObjects(bucket, request, context)) throw notEmpty(bucket, true);

    const { mark } = await context.changeLimiter.change(bucket, () =>
      markDeleting(bucket, { isDeleting: true }, context),
    );
    const isEmpty = await fence(bucket, mark, context);
    if (!isEmpty) {
      await giveUp(bucket, mark, context);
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

/** Sets the fences of all groups. Returns true when no group has a version left. */
async function fence(
  { bucketId }: BucketRecord,
  mark: number,
  context: OperationContext,
): Promise<boolean> {
  const answers = await inEachGroup(context, (group) =>
    context.metadata.index(group, 'FenceBucket', { bucketId, isFenced: true, mark }),
  );
  return answers.every((answer) => !answer.hasVersions);
}

/**
 * Removes the mark and then lifts its fences. The order matters: another DeleteBucket under the
 * same mark may have found the groups empty. After the fences are lifted they may be written to
 * again, so it must not be able to remove the bucket.
 */
async function giveUp(
  bucket: BucketRecord,
  mark: number,
  context: OperationContext,
): Promise<void> {
  await markDeleting(bucket, { isDeleting: false, mark }, context);
  const args = { bucketId: bucket.bucketId, isFenced: false, mark };
  await inEachGroup(context, (group) => context.metadata.index(group, 'FenceBucket', args));
}

/** True when the bucket has a recovery window that keeps nothing. Call it behind the fences. */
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
    // Another DeleteBucket used the same mark, found an object, and removed the mark.
    await giveUp(bucket, mark, context);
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

/**
 * Aborts all uploads, which do not count as content. Behind the fence none can be added or
 * completed.
 */
async function abortUploads(bucket: BucketRecord, context: OperationContext): Promise<void> {
  const { bucketId } = bucket;
  await inEachGroup(context, async (group) => {
    // Each page is aborted before the next query, so every query reads the first page.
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
