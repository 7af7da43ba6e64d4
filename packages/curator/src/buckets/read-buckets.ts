import { StoreError } from '@azimuth/common';
import type { BucketRecord, BucketScan } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';

const PAGE_BUCKETS = 500;

export async function* listBuckets(context: CuratorContext): AsyncGenerator<BucketRecord> {
  const { metadata, signal } = context;
  const query = { after: null as string | null, prefix: '', limit: PAGE_BUCKETS };
  do {
    const page = await metadata.queryRoot('ListBuckets', { ...query }, { signal });
    yield* page.buckets;
    query.after = page.isTruncated ? (page.buckets.at(-1)?.name ?? null) : null;
  } while (query.after !== null);
}

/** Reads the bucket of a scan. @throws StoreError NOT_FOUND when it was deleted */
export async function bucketOf(
  { metadata, signal }: CuratorContext,
  { bucket: name, bucketId }: BucketScan,
): Promise<BucketRecord> {
  const bucket = await metadata.queryRoot('GetBucket', { name }, { signal });
  // Deleting a bucket cancels its scans, even if a new bucket reuses the name.
  if (bucket?.bucketId !== bucketId) throw new StoreError('NOT_FOUND', { name });
  return bucket;
}
