import type { EventConsumer } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { VersionEvent } from '@azimuth/records';

import type { Call } from '../operation';

const POLL_MS = 500;

/** An event in a bucket's change feed: a changed object version, or a notice of lost events. */
export type BucketChange =
  ReturnType<typeof changeOf> | { readonly event: 'events-lost'; readonly bucket: string };

interface FollowOptions extends Pick<Call<BucketChange>, 'clock' | 'report'> {
  readonly bucket: string;
  /** True to stop once the consumer has caught up. */
  readonly once: boolean;
}

/**
 * Passes each change to a bucket to `report`, and counts it as consumed once that resolves. Retries
 * after transient errors, such as a Raft election.
 *
 * @param consumerOf opens the event log reader. Called for each poll, as index groups may split.
 * @throws StoreError NOT_FOUND when the consumer is removed meanwhile; the errors of `report`
 */
export async function followBucket(
  consumerOf: () => Pick<EventConsumer, 'register' | 'catchUp'>,
  { bucket, once, clock, report }: FollowOptions,
): Promise<void> {
  const handler = {
    handle: (events: readonly VersionEvent[]) =>
      report(events.flatMap((event) => (event.versionId === '' ? [] : changeOf(bucket, event)))),
    compareAll: () => report({ event: 'events-lost', bucket }),
  };
  await consumerOf().register();
  for (;;) {
    const handled = await consumerOf()
      .catchUp(handler)
      .catch((error: unknown) => {
        if (error instanceof StoreError && error.isRetryable) return null;
        throw error;
      });
    if (once && handled !== null) return;
    if (handled === null || handled === 0) await clock.sleep(POLL_MS);
  }
}

function changeOf(
  bucket: string,
  { event, key, versionId, sequence, timeMs, cause }: VersionEvent,
) {
  return { event, bucket, key, versionId, sequence, time: new Date(timeMs).toISOString(), cause };
}
