import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob } from '../outbox';

/** The label of the metric: the job of the curator that has found them, or a storage node. */
type MissingSource = 'reconcile' | 'verify' | 'scrub';

/** Adds repair work to the index groups of the blobs. Returns the number of shards. */
export async function reportMissing(
  context: CuratorContext,
  missing: readonly MissingShards[],
  source: MissingSource,
): Promise<number> {
  const byGroup = new Map<string, MissingShards[]>();
  for (const item of missing) {
    const indexGroup = indexGroupOfBlob(context, item.blobId);
    byGroup.set(indexGroup, [...(byGroup.get(indexGroup) ?? []), item]);
  }
  let shards = 0;
  for (const [indexGroup, items] of byGroup) {
    await context.metadata.index(
      indexGroup,
      'ReportMissingShards',
      { missing: items },
      { signal: context.signal },
    );
    shards += items.reduce((sum, { shardIndexes }) => sum + shardIndexes.length, 0);
  }
  context.metrics.missingReported.inc({ source }, shards);
  return shards;
}
