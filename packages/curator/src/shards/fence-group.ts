import { hasCode, isBug } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

/** Time for a cluster map version to reach all connected gateways. */
const WATCH_SPREAD_MS = 1_000;

/**
 * Blocks commits to a placement group from writers with an outdated cluster map. Call this before
 * listing its blobs to move them, or a late commit could be missed. Up-to-date writers are safe:
 * they avoid a group that is being emptied, and queue a repair for a shard that is being moved.
 *
 * @param options.isPartialAllowed skips the index groups that fail, instead of throwing their error
 * @returns the index groups that were skipped
 */
export async function fenceLateWriters(
  context: CuratorContext,
  { pgId }: PlacementGroup,
  options = { isPartialAllowed: false },
): Promise<ReadonlySet<string>> {
  const { metadata, clock, signal } = context;
  const { version: mapVersion } = context.view.map();
  await clock.sleep(WATCH_SPREAD_MS, signal);
  const unfenced = new Set<string>();
  for (const indexGroup of indexGroups(context)) {
    try {
      await metadata.index(indexGroup, 'FenceGroup', { pgId, mapVersion }, { signal });
    } catch (error) {
      const isOutage = !signal.aborted && !isBug(error) && !hasCode(error, 'WRONG_GROUP');
      if (!isOutage || !options.isPartialAllowed) throw error;
      unfenced.add(indexGroup);
    }
  }
  return unfenced;
}
