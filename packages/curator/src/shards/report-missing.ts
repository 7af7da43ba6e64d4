import { groupBy, sumOf } from '@azimuth/common';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import { recheckLost } from './recheck-lost';

/** The label of the metric: the job of the curator that has found them, or a storage node. */
type MissingSource = 'reconcile' | 'verify' | 'scrub';

/** Adds repair work for the blobs, except for lost ones. Returns what it has added. */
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
