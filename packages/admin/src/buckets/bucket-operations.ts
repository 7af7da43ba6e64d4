/** Bucket administration that has no S3 equivalent. */
import {
  EventConsumer,
  indexGroupsOf,
  listEventConsumers,
  readUsage,
} from '@azimuth/cluster-client';
import { sumUsages } from '@azimuth/records';
import * as z from 'zod';

import { flag, reads, text, timeLimitSeconds, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { bucketNamed, configureBucket, countStoredVersions } from './bucket-records';
import { followBucket } from './follow-bucket';
import type { BucketChange } from './follow-bucket';
import { previewLifecycle } from './lifecycle-preview';
import type { PreviewLine } from './lifecycle-preview';
import { scanBucket } from './scan-bucket';

const CONSUMER = { bucket: text, consumer: text };

export const BUCKET_OPERATIONS = {
  SetOutagePolicy: writes(
    { bucket: text, policy: z.enum(['strict', 'reduced']) },
    async (call, { bucket, policy }) => {
      const stored = policy === 'strict' ? policy : null;
      await configureBucket(call, await bucketNamed(call, bucket), 'outage-policy', stored);
    },
  ),
  /** Streams a bucket's changes to a named consumer, resuming where that consumer left off. */
  FollowBucket: {
    ...writes({ ...CONSUMER, once: flag }, async (call: Call<BucketChange>, input) => {
      const source = { ...(await eventSource(call, input.bucket)), name: input.consumer };
      const present = (): EventConsumer =>
        new EventConsumer(call.metadata, {
          ...source,
          indexGroups: indexGroupsOf(call.view.map()),
        });
      await followBucket(present, { ...call, ...input });
    }),
    needsLocalCaller: true,
  },
  ListBucketConsumers: reads({ bucket: text }, async (call, { bucket }) =>
    listEventConsumers(call.metadata, await eventSource(call, bucket)),
  ),
  RemoveBucketConsumer: writes(CONSUMER, async (call, input) => {
    await (await consumerOf(call, input)).remove();
  }),
  /** Counts a bucket's usage by a full scan, and returns some of its stored counters with it. */
  CountBucketUsage: writes({ bucket: text, timeLimitSeconds }, async (call, input) => {
    const { bucket } = input;
    const { bucketId, startedMs, result } = await scanBucket(call, { ...input, purpose: 'usage' });
    const versionsStored = await countStoredVersions(call, bucketId);
    const { kept } = sumUsages(await readUsage(call, [{ bucketId }], call.clock.wallMs()));
    return { bucket, startedMs, ...result, versionsStored, kept };
  }),
  PreviewLifecycle: reads({ bucket: text, withDisabled: flag }, (call: Call<PreviewLine>, input) =>
    previewLifecycle(call, input),
  ),
};

async function eventSource(call: Call, bucket: string) {
  const { bucketId, owner } = await bucketNamed(call, bucket);
  return { bucketId, owner, indexGroups: indexGroupsOf(call.view.map()) };
}

async function consumerOf(call: Call, { bucket, consumer }: Fields<typeof CONSUMER>) {
  return new EventConsumer(call.metadata, { ...(await eventSource(call, bucket)), name: consumer });
}
