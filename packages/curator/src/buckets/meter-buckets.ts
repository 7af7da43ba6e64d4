import { startMeters } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import type { BucketSchedule } from '@azimuth/runtime';

import type { CuratorContext } from '../curator-context';

const BUCKETS_IN_PARALLEL = 8;

/** Starts usage metering for each bucket that this job has not handled yet. */
export async function meterBuckets(
  context: CuratorContext,
  schedule: BucketSchedule,
): Promise<void> {
  const { view, signal } = context;
  await mapLimited(schedule.due(view, 0), BUCKETS_IN_PARALLEL, async (bucket) => {
    await startMeters(context, bucket.bucketId, { signal });
    schedule.postpone(bucket, Infinity);
  });
}
