import { groupBy, sumOf } from '@azimuth/common';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob } from '../outbox';

/** The label of the metric: the job of the curator that has found them, or a storage node. */
type MissingSource = 'reconcile' | 'verify' | 'scrub';

/** Adds repair work to the index groups of the blobs. Returns the number of shards. */
export async function reportMissing(
  context: CuratorContext,
  pgId: number,
  missing: readonly MissingShards[],
  source: MissingSource,
): Promise<number> {
  const { metadata, signal } = context;
  const byGroup = groupBy(missing, ({ blobId }) => indexGroupOfBlob(context, blobId));
  for (const [indexGroup, items] of byGroup) {
    await metadata.index(indexGroup, 'ReportMissingShards', { missing: items }, { signal });
  }
  if (missing.length > 0) context.progress.noteMissing(pgId);
  const shards = sumOf(missing.map(({ shardIndexes }) => shardIndexes.length));
  context.metrics.missingReported.inc({ source }, shards);
  return shards;
}
