import { groupBy, tryAll } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { listBuckets } from './read-buckets';

const UPLOAD_PAGE = 200;
const GROUPS_AT_A_TIME = 8;
/** Per account and run, the most buckets to make writable again after an aborted deletion. */
export const LIFTS_MAX = 16;

/**
 * Finishes bucket deletions that a gateway has abandoned. Fences the bucket (blocks its writes) in
 * every index group, then removes it, or unfences it if it still contains a version. A fenced
 * bucket cannot change, so a gateway that is still working reaches the same result.
 *
 * A process that aborts a deletion may crash before it has unfenced the bucket everywhere, which
 * would block writes for ever. So this also repeats the unfencing once for each aborted deletion.
 *
 * @param lifted by bucket id, the id of the last aborted deletion that this process has unfenced
 */
export async function finishBucketDeletions(
  context: CuratorContext,
  lifted: Map<string, number>,
): Promise<void> {
  const gone = new Set(lifted.keys());
  const unlifted: BucketRecord[] = [];
  for await (const bucket of listBuckets(context)) {
    const { bucketId, deletingSinceMs, deletionMark } = bucket;
    gone.delete(bucketId);
    if (isAbandoned(context, bucket)) await finishDeletion(context, bucket);
    if (deletingSinceMs === null && deletionMark !== (lifted.get(bucketId) ?? 0))
      unlifted.push(bucket);
  }
  for (const bucketId of gone) lifted.delete(bucketId);
  unlifted.sort((a, b) => b.deletionMark - a.deletionMark);
  for (const ofAccount of groupBy(unlifted, ({ owner }) => owner).values()) {
    for (const bucket of ofAccount.slice(0, LIFTS_MAX)) {
      await liftFences(context, bucket);
      lifted.set(bucket.bucketId, bucket.deletionMark);
    }
  }
}

/** Unblocks a bucket's writes after an aborted deletion, unless a newer deletion blocks them. */
function liftFences(context: CuratorContext, bucket: BucketRecord): Promise<void> {
  const { metadata, signal } = context;
  const fence = { bucketId: bucket.bucketId, isFenced: false, mark: bucket.deletionMark };
  return tryAll(indexGroups(context), GROUPS_AT_A_TIME, (group) =>
    metadata.index(group, 'FenceBucket', fence, { signal }),
  );
}

function isAbandoned(context: CuratorContext, bucket: BucketRecord): boolean {
  const { bucketDeletionAgeMinMs } = context.settings;
  const sinceMs = bucket.deletingSinceMs;
  return sinceMs !== null && context.leaderNowMs() - sinceMs > bucketDeletionAgeMinMs;
}

async function finishDeletion(context: CuratorContext, bucket: BucketRecord): Promise<void> {
  const { metadata, signal, logger } = context;
  const { name, bucketId } = bucket;
  const contents = [];
  const mark = bucket.deletionMark;
  for (const group of indexGroups(context)) {
    const fence = { bucketId, isFenced: true, mark };
    contents.push({ group, ...(await metadata.index(group, 'FenceBucket', fence, { signal })) });
  }
  if (contents.some(({ hasVersions }) => hasVersions)) {
    // The bucket is not empty. Cancel its deletion before `liftFences` lets writes in again, or it
    // could be removed with new data in it.
    const takeBack = { name, bucketId, isDeleting: false as const, mark };
    await metadata.root('MarkBucketDeleting', takeBack, { signal });
    await liftFences(context, bucket);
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
