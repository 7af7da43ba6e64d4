import type { MetadataClient } from '@azimuth/clients';
import { StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { WalkPurpose, WalkRecord } from '@azimuth/records';

import { bucketNamed } from './bucket-records';

const POLL_MS = 1_000;

/**
 * Asks the curator to walk over all versions of a bucket, and waits for the end.
 *
 * @throws StoreError BUCKET_NOT_FOUND, also when the bucket is deleted meanwhile; TIMEOUT
 */
export async function walkBucket(
  cluster: { readonly metadata: MetadataClient },
  { bucket, purpose }: { readonly bucket: string; readonly purpose: WalkPurpose },
  {
    clock,
    timeLimitMs,
    onProgress,
  }: {
    readonly clock: Clock;
    readonly timeLimitMs: number;
    readonly onProgress?: (result: string) => void;
  },
): Promise<WalkRecord> {
  const { metadata } = cluster;
  const { bucketId } = await bucketNamed(cluster, bucket);
  const key = { bucketId, purpose };
  const endMs = clock.monotonicMs() + timeLimitMs;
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
    if (walk.result !== result) onProgress?.(walk.result);
  }
  return walk;
}
