import { SCANS_PER_QUERY_MAX } from '@azimuth/records';
import type { BucketScan, ScanPurpose } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';

/** Each bucket's running or last scan of one kind, such as `lifecycle`; null if it had none. */
export async function findScans<Purpose extends ScanPurpose>(
  metadata: Pick<MetadataClient, 'queryRoot'>,
  { bucketIds, purpose }: { readonly bucketIds: readonly string[]; readonly purpose: Purpose },
  options?: CallOptions,
): Promise<readonly (BucketScan<Purpose> | null)[]> {
  const scans: (BucketScan | null)[] = [];
  for (let from = 0; from < bucketIds.length; from += SCANS_PER_QUERY_MAX) {
    const query = { bucketIds: bucketIds.slice(from, from + SCANS_PER_QUERY_MAX), purpose };
    scans.push(...(await metadata.queryRoot('GetBucketScans', query, options)));
  }
  // The cast is safe: a scan's result is validated against its purpose before it is stored.
  return scans as (BucketScan<Purpose> | null)[];
}

/** The running or last scan of one bucket for this purpose; null when there was none. */
export async function findScan<Purpose extends ScanPurpose>(
  metadata: Pick<MetadataClient, 'queryRoot'>,
  { bucketId, purpose }: { readonly bucketId: string; readonly purpose: Purpose },
  options?: CallOptions,
): Promise<BucketScan<Purpose> | null> {
  const [scan = null] = await findScans(metadata, { bucketIds: [bucketId], purpose }, options);
  return scan;
}
