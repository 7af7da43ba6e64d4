import { findScan } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { BucketScan, ScanPurpose, ScanResult } from '@azimuth/records';

import type { ClusterAccess } from '../cluster-access';
import { bucketNamed } from './bucket-records';

/** Initial interval for polling a scan. It backs off to `PROGRESS_MS`. */
const FIRST_POLL_MS = 100;
const POLL_GROWTH = 1.05;
const PROGRESS_MS = 2_000;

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
  access: ClusterAccess,
  { bucket, purpose, timeLimitSeconds }: ScanRequest<Purpose>,
  onProgress?: (result: ScanResult<Purpose>) => Promise<void>,
) {
  const { bucketId } = await bucketNamed(access, bucket);
  const begun = await access.metadata.root('BeginBucketScan', { bucketId, purpose, bucket });
  let { revision } = begun;
  for await (const scan of followScan(access, { ...begun, purpose }, timeLimitSeconds)) {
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

/**
 * Yields a bucket scan's progress every few seconds and on completion, until the time limit.
 *
 * @throws StoreError BUCKET_NOT_FOUND when the bucket is deleted meanwhile
 */
export async function* followScan<Purpose extends ScanPurpose>(
  { metadata, clock }: ClusterAccess,
  begun: Pick<BucketScan<Purpose>, 'bucket' | 'bucketId' | 'purpose'>,
  timeLimitSeconds: number,
): AsyncGenerator<BucketScan<Purpose>> {
  const endMs = clock.monotonicMs() + 1_000 * timeLimitSeconds;
  let progressMs = clock.monotonicMs() + PROGRESS_MS;
  for (let pollMs = FIRST_POLL_MS; clock.monotonicMs() <= endMs; pollMs *= POLL_GROWTH) {
    await clock.sleep(Math.min(pollMs, PROGRESS_MS));
    const scan = await findScan(metadata, begun).catch((error: unknown) => {
      // A scan survives a leader election, so keep polling.
      if (error instanceof StoreError && error.isRetryable) return undefined;
      throw error;
    });
    if (scan === null) throw new StoreError('BUCKET_NOT_FOUND', { bucket: begun.bucket });
    if (scan === undefined) continue;
    if (scan.finishedMs === null && clock.monotonicMs() < progressMs) continue;
    progressMs = clock.monotonicMs() + PROGRESS_MS;
    yield scan;
  }
}
