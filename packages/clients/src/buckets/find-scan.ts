import type { BucketScan, ScanPurpose } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';

/** The running or the last scan of a bucket for this purpose; null when there was none. */
export function findScan<Purpose extends ScanPurpose>(
  metadata: Pick<MetadataClient, 'queryRoot'>,
  key: { readonly bucketId: string; readonly purpose: Purpose },
  options?: CallOptions,
): Promise<BucketScan<Purpose> | null> {
  // The root group stores only results that fit their purpose.
  return metadata.queryRoot('GetBucketScan', key, options) as Promise<BucketScan<Purpose> | null>;
}
