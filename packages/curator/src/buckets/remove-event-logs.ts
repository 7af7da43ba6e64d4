import { EventConsumer, readEventLogs } from '@azimuth/cluster-client';
import type { EventLogSummary } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { listBuckets } from './read-buckets';

/** Removes the event logs of deleted buckets. */
export async function removeEventLogs(context: CuratorContext): Promise<void> {
  const { metadata, logger, signal } = context;
  const logs: (EventLogSummary & { readonly indexGroup: string })[] = [];
  for (const indexGroup of indexGroups(context)) {
    for (const log of await readEventLogs(metadata, indexGroup, signal))
      logs.push({ ...log, indexGroup });
  }
  if (logs.length === 0) return;
  // List the buckets after the logs, or a bucket created in between would look deleted.
  const bucketIds = new Set<string>();
  for await (const { bucketId } of listBuckets(context)) bucketIds.add(bucketId);
  for (const { indexGroup, bucketId, consumers } of logs) {
    if (bucketIds.has(bucketId)) continue;
    // Removing a log's last consumer deletes its events. If that was interrupted, no consumer is
    // left, so also remove a made-up one to trigger the deletion again.
    for (const name of [...consumers.map((consumer) => consumer.name), 'nobody']) {
      const source = { indexGroups: [indexGroup], bucketId, name };
      await new EventConsumer(metadata, source).remove({ signal });
    }
    logger.info({ bucketId, indexGroup }, 'removed the event log of a deleted bucket');
  }
}
