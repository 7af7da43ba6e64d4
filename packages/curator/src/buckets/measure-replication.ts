import { replicationOf } from '@azimuth/bucket-rules';
import { readReplicationBacklog } from '@azimuth/clients';
import type { ClusterView } from '@azimuth/clients';
import { sumOf } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

export function replicatedBuckets(view: ClusterView): readonly BucketRecord[] {
  return [...view.buckets()].filter((bucket) => replicationOf(bucket) !== null);
}

/**
 * Sets the gauges of each replication rule. The curator exports them, because a replication
 * worker that is dead cannot report its own lag.
 */
export async function measureReplication(
  context: CuratorContext,
  buckets: readonly BucketRecord[],
): Promise<void> {
  const { metadata, signal } = context;
  const found = [];
  for (const bucket of buckets) {
    const rules = replicationOf(bucket)?.rules ?? [];
    const source = { indexGroups: indexGroups(context), bucketId: bucket.bucketId, rules };
    const backlog = await readReplicationBacklog(metadata, source, { signal });
    found.push({ bucket: bucket.name, backlog });
  }
  const gauges = context.metrics.replication;
  for (const gauge of Object.values(gauges)) gauge.reset();
  for (const { bucket, backlog } of found) {
    for (const { destination, rule, pendingVersions, pendingBytes, failed } of backlog.rules) {
      const labels = { bucket, destination, rule };
      gauges.pendingOperations.set(labels, pendingVersions);
      gauges.pendingBytes.set(labels, pendingBytes);
      gauges.failedOperations.set(labels, sumOf(Object.values(failed)));
      const oldest = backlog.oldest.find((copy) => copy.destination === destination);
      const behindMs = Math.max(0, context.clock.wallMs() - (oldest?.sinceMs ?? NaN));
      gauges.secondsBehind.set(labels, pendingVersions === 0 ? 0 : behindMs / 1_000);
    }
  }
}
