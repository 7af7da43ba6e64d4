import type { BucketRecord, RootQueries } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';

const PAGE_BUCKETS = 500;

/** Lists all buckets by name. */
export async function* listBuckets({
  metadata,
  signal,
}: CuratorContext): AsyncGenerator<BucketRecord> {
  let after: string | null = null;
  for (;;) {
    const args = { after, prefix: '', limit: PAGE_BUCKETS };
    const page: RootQueries['ListBuckets']['result'] = await metadata.queryRoot(
      'ListBuckets',
      args,
      { signal },
    );
    yield* page.buckets;
    after = page.buckets.at(-1)?.name ?? null;
    if (!page.isTruncated || after === null) return;
  }
}
