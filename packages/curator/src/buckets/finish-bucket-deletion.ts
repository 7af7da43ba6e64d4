import type { BucketRecord } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { listBuckets } from './read-buckets';

const UPLOAD_PAGE = 200;

/**
 * Finishes bucket deletions that a gateway has abandoned. Fences every index group again. Then it
 * removes the bucket, or lifts the fences if the bucket still contains a version. Under the fence
 * nothing is added or deleted, so a gateway that is still working comes to the same result.
 */
export async function finishBucketDeletions(context: CuratorContext): Promise<void> {
  for await (const bucket of listBuckets(context)) {
    if (isAbandoned(context, bucket)) await finishDeletion(context, bucket);
  }
}

function isAbandoned(context: CuratorContext, bucket: BucketRecord): boolean {
  const { bucketDeletionAgeMinMs } = context.settings;
  const sinceMs = bucket.deletingSinceMs;
  return sinceMs !== null && context.leaderNowMs() - sinceMs > bucketDeletionAgeMinMs;
}

async function finishDeletion(context: CuratorContext, bucket: BucketRecord): Promise<void> {
  const { metadata, signal, logger } = context;
  const { name, bucketId } = bucket;
  const groups = indexGroups(context);
  const contents = [];
  const mark = bucket.deletionMark;
  for (const group of groups) {
    const fence = { bucketId, isFenced: true, mark };
    contents.push({ group, ...(await metadata.index(group, 'FenceBucket', fence, { signal })) });
  }
  if (contents.some(({ hasVersions }) => hasVersions)) {
    // Remove the mark first. Without it, nobody can remove the bucket after a fence is lifted.
    const takeBack = { name, bucketId, isDeleting: false as const, mark };
    await metadata.root('MarkBucketDeleting', takeBack, { signal });
    for (const group of groups) {
      await metadata.index(group, 'FenceBucket', { bucketId, isFenced: false, mark }, { signal });
    }
    logger.info({ bucket: name }, 'undid an interrupted DeleteBucket');
    return;
  }
  for (const { group, hasUploads } of contents) {
    if (hasUploads) await abortUploads(context, group, bucketId);
  }
  await metadata.root('RemoveBucket', { name, bucketId, mark }, { signal });
  logger.info({ bucket: name }, 'finished an interrupted DeleteBucket');
}

async function abortUploads(
  context: CuratorContext,
  group: string,
  bucketId: string,
): Promise<void> {
  const { metadata, signal } = context;
  for (;;) {
    const args = { bucketId, prefix: '', after: null, limit: UPLOAD_PAGE };
    const page = await metadata.queryIndex(group, 'ListUploads', args, { signal });
    for (const { key, uploadId } of page.uploads) {
      await metadata.index(group, 'AbortUpload', { bucketId, key, uploadId }, { signal });
    }
    if (!page.isTruncated) return;
  }
}
