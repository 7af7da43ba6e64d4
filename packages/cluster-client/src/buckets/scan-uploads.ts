import type { IndexQueries, UploadRecord } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';
import type { VersionScan } from './scan-versions';

const PAGE_UPLOADS = 500;

type UploadPage = IndexQueries['ListUploads']['result'];

/** Yields the incomplete multipart uploads of a bucket, one index group after the other. */
export async function* scanUploads(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  { indexGroups, bucketId }: Pick<VersionScan, 'indexGroups' | 'bucketId'>,
  options?: CallOptions,
): AsyncGenerator<{ readonly group: string; readonly upload: UploadRecord }> {
  for (const group of indexGroups) {
    let after: IndexQueries['ListUploads']['args']['after'] = null;
    do {
      const query = { bucketId, prefix: '', after, limit: PAGE_UPLOADS };
      const page: UploadPage = await metadata.queryIndex(group, 'ListUploads', query, options);
      for (const upload of page.uploads) yield { group, upload };
      const last = page.isTruncated ? page.uploads.at(-1) : undefined;
      after = last === undefined ? null : { key: last.key, uploadId: last.uploadId };
    } while (after !== null);
  }
}
