import type { PlacementGroup } from '@azimuth/placement';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { reportMissing } from '../shards/report-missing';

/**
 * Checks a group whose disks list no referenced blob against the metadata. A failing disk that
 * rebuilds its index omits the segments that it cannot read, so its listing alone proves nothing.
 * That matters only when no sound disk has another shard: in a group of one disk, or of only fenced
 * ones. Only then does this scan all references.
 *
 * Such blobs become repair work, so that `status` and `loss list` show them.
 *
 * @returns true when the group must stay
 */
export async function hasUnlistedBlobs(
  context: CuratorContext,
  { pgId, slots }: PlacementGroup,
): Promise<boolean> {
  const { metadata, signal } = context;
  const { disks } = context.view.map();
  if (slots.length > 1 && slots.some((diskId) => disks.get(diskId)?.state !== 'fenced'))
    return false;
  let shardCount = 0;
  for (const indexGroup of indexGroups(context)) {
    let scan = { pgIds: [pgId], after: null as string | null };
    do {
      const { blobs, next } = await metadata.queryIndex(indexGroup, 'ScanBlobs', scan, { signal });
      const missing = blobs
        .filter(({ blob }) => blob.pgId === pgId)
        .map(({ blob: { blobId } }) => ({ blobId, shardIndexes: [...slots.keys()] }));
      if (missing.length > 0)
        shardCount += await reportMissing(context, pgId, missing, 'reconcile');
      scan = { ...scan, after: next };
    } while (scan.after !== null);
  }
  return shardCount > 0;
}
