import { isDeepStrictEqual } from 'node:util';

import {
  Documents,
  NEEDED_HORIZONS,
  neededHorizons,
  readEventLogs,
  readReplicationBacklog,
} from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import { REPLICATION_CONSUMER } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { replicationOf } from '@azimuth/s3-protocol';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

/**
 * Most replication destinations that `azimuth status` lists as rejecting versions whose timestamps
 * are beyond their horizon: too far ahead of their clock.
 */
const HORIZONS_MAX = 20;

type Backlog = Awaited<ReturnType<typeof readReplicationBacklog>>;

/** Caches a bucket's empty replication backlog until its event logs grow past `ends`. */
const settled = new WeakMap<BucketRecord, { readonly ends: string; readonly backlog: Backlog }>();

/** Reads each bucket's replication backlog. Idle buckets are served from a cache. */
async function readBacklogs(context: CuratorContext, buckets: readonly BucketRecord[]) {
  const { metadata, signal } = context;
  const groups = buckets.length === 0 ? [] : indexGroups(context);
  const logEnds: ReadonlyMap<string, number>[] = [];
  for (const group of groups) {
    const logs = await readEventLogs(metadata, group, signal, {
      consumerPrefix: REPLICATION_CONSUMER,
    });
    logEnds.push(
      new Map(
        logs
          .filter(({ consumers }) => consumers.length > 0)
          .map(({ bucketId, next }) => [bucketId, next]),
      ),
    );
  }
  const found = [];
  for (const bucket of buckets) {
    const { name, bucketId } = bucket;
    const ends = logEnds.map((each) => each.get(bucketId));
    const known = settled.get(bucket);
    const source = { indexGroups: groups, bucketId, rules: replicationOf(bucket)?.rules ?? [] };
    const backlog =
      known?.ends === ends.join()
        ? known.backlog
        : await readReplicationBacklog(metadata, source, { signal });
    const isSettled = backlog.rules.every(
      ({ pendingVersions, failed }) => pendingVersions + sumOf(Object.values(failed)) === 0,
    );
    // Cache an empty backlog until `ends`, the end of the bucket's event log in each index group,
    // changes. Do not cache if a group has no such log: its writes would go unnoticed.
    if (isSettled && !ends.includes(undefined)) settled.set(bucket, { ends: ends.join(), backlog });
    found.push({ bucket: name, backlog });
  }
  return found;
}

/**
 * Sets each replication rule's backlog gauges. The curator does this, so that they keep
 * updating while the replication worker is down. Also publishes which destinations reject versions
 * as dated too far in the future.
 */
export async function measureReplication(
  context: CuratorContext,
  buckets: readonly BucketRecord[],
): Promise<void> {
  const found = await readBacklogs(context, buckets);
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
  const needed = found
    .flatMap(({ bucket, backlog }) =>
      neededHorizons(backlog.rules).map((each) => ({ bucket, ...each })),
    )
    .slice(0, HORIZONS_MAX);
  const documents = new Documents(context, NEEDED_HORIZONS);
  if (!isDeepStrictEqual(needed, documents.all().get('all') ?? []))
    await documents.update('all', () => (needed.length === 0 ? null : needed));
}
