import { groupBy, sumOf } from '@azimuth/common';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import { recheckLost } from './recheck-lost';

/** Metric label for what detected a missing shard: a curator job, or a storage node's scrubber. */
type MissingSource = 'reconcile' | 'verify' | 'scrub';

/** Queues missing shards for repair, except those of lost blobs. Returns the counts queued. */
export async function reportMissing(
  context: CuratorContext,
  pgId: number,
  found: readonly MissingShards[],
  source: MissingSource,
): Promise<{ blobs: number; shards: number }> {
  const { metadata, signal } = context;
  const blobs = found.map((blob) => ({ blob }));
  const lost = await recheckLost(context, await resolveBlobs(context, blobs));
  const missing = found.filter(({ blobId }) => !lost.has(blobId));
  const byGroup = groupBy(missing, ({ blobId }) => indexGroupOfBlob(context, blobId));
  for (const [indexGroup, items] of byGroup) {
    await metadata.index(indexGroup, 'ReportMissingShards', { missing: items }, { signal });
  }
  if (missing.length > 0) context.progress.noteMissing(pgId);
  const shards = sumOf(missing.map(({ shardIndexes }) => shardIndexes.length));
  context.metrics.missingReported.inc({ source }, shards);
  return { blobs: missing.length, shards };
}
