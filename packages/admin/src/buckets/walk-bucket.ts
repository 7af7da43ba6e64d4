import { StoreError } from '@azimuth/common';
import type { WalkPurpose, WalkRecord } from '@azimuth/records';

import type { ClusterAccess } from '../cluster-access';
import { bucketNamed } from './bucket-records';

const POLL_MS = 1_000;

interface WalkRequest {
  readonly bucket: string;
  readonly purpose: WalkPurpose;
  readonly timeLimitSeconds: number;
}

/**
 * Asks the curator to walk over all versions of a bucket, and waits for the end.
 *
 * @throws StoreError BUCKET_NOT_FOUND, also when the bucket is deleted meanwhile; TIMEOUT
 */
export async function walkBucket(
  { metadata, clock }: ClusterAccess,
  { bucket, purpose, timeLimitSeconds }: WalkRequest,
  onProgress?: (result: string) => Promise<void>,
): Promise<WalkRecord> {
  const { bucketId } = await bucketNamed({ metadata }, bucket);
  const key = { bucketId, purpose };
  const endMs = clock.monotonicMs() + 1_000 * timeLimitSeconds;
  let walk: WalkRecord | null = await metadata.root('BeginWalk', { ...key, bucket });
  while (walk.finishedMs === null) {
    if (clock.monotonicMs() > endMs) {
      throw new StoreError('TIMEOUT', {
        reason: 'the curator has not seen all versions of the bucket yet',
        hint: 'it continues; run the command again to wait for it',
      });
    }
    const { result }: WalkRecord = walk;
    await clock.sleep(POLL_MS);
    walk = await metadata.queryRoot('GetWalk', key);
    if (walk === null) throw new StoreError('BUCKET_NOT_FOUND', { bucket });
    if (walk.result !== result) await onProgress?.(walk.result);
  }
  return walk;
}
