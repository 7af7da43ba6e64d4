import type { MetadataClient } from '@azimuth/clients';

/** Scans of the curator that ask for copies of the versions that are PENDING, or FAILED. */
export type CopyScan = 'replication-pending' | 'replication-retry';

/**
 * Asks for the copies that no event asks for: after events were lost, after a consumer was
 * registered, and after somebody has changed the configuration.
 */
export async function beginScans(
  metadata: Pick<MetadataClient, 'root'>,
  { bucket, bucketId }: { readonly bucket: string; readonly bucketId: string },
  purposes: readonly CopyScan[],
): Promise<void> {
  for (const purpose of purposes) {
    await metadata.root('BeginBucketScan', { bucket, bucketId, purpose });
  }
}
