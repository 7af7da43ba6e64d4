import type { IndexQueries, UploadRecord } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';
import type { VersionScan } from './scan-versions';

const PAGE_UPLOADS = 500;

/** Yields the incomplete multipart uploads of a bucket, one index group after the other. */
export async function* scanUploads(
  metadata: Pick<MetadataClient, 'queryIndex'>,
  { indexGroups, bucketId }: Pick<VersionScan, 'indexGroups' | 'bucketId'>,
  options?: CallOptions,
): AsyncGenerator<{ readonly group: string; readonly upload: UploadRecord }> {
  for (const group of indexGroups) {
    let query: IndexQueries['ListUploads']['args'] = {
      bucketId,
      prefix: '',
      after: null,
      limit: PAGE_UPLOADS,
    };
    for (;;) {
      const { uploads, isTruncated } = await metadata.queryIndex(
        group,
        'ListUploads',
        query,
        options,
      );
      for (const upload of uploads) yield { group, upload };
      const last = uploads.at(-1);
      if (!isTruncated || last === undefined) break;
      query = { ...query, after: { key: last.key, uploadId: last.uploadId } };
    }
  }
}
