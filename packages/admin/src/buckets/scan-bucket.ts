import { findScan } from '@azimuth/clients';
import { StoreError } from '@azimuth/common';
import type { ScanPurpose, ScanResult } from '@azimuth/records';

import type { ClusterAccess } from '../cluster-access';
import { bucketNamed } from './bucket-records';

const POLL_MS = 1_000;

interface ScanRequest<Purpose> {
  readonly bucket: string;
  readonly purpose: Purpose;
  readonly timeLimitSeconds: number;
}

/**
 * Asks the curator to scan all versions of a bucket, and waits for the end.
 *
 * @throws StoreError BUCKET_NOT_FOUND, also when the bucket is deleted meanwhile; TIMEOUT
 */
export async function scanBucket<Purpose extends ScanPurpose>(
  { metadata, clock }: ClusterAccess,
  { bucket, purpose, timeLimitSeconds }: ScanRequest<Purpose>,
  onProgress?: (result: ScanResult<Purpose>) => Promise<void>,
) {
  const { bucketId } = await bucketNamed({ metadata }, bucket);
  const endMs = clock.monotonicMs() + 1_000 * timeLimitSeconds;
  let { revision } = await metadata.root('BeginBucketScan', { bucketId, purpose, bucket });
  while (clock.monotonicMs() <= endMs) {
    await clock.sleep(POLL_MS);
    const scan = await findScan(metadata, { bucketId, purpose });
    if (scan === null) throw new StoreError('BUCKET_NOT_FOUND', { bucket });
    const { result } = scan;
    if (result === null) continue;
    if (scan.revision !== revision) await onProgress?.(result);
    if (scan.finishedMs !== null) return { ...scan, result };
    revision = scan.revision;
  }
  throw new StoreError('TIMEOUT', {
    reason: 'the curator has not seen all versions of the bucket yet',
    hint: 'it continues; run the command again to wait for it',
  });
}
