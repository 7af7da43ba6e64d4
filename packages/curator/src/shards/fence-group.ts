import { hasCode, isBug } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';

/**
 * Within this time, all connected gateways receive a cluster map at least as new as the curator's.
 */
const WATCH_SPREAD_MS = 1_000;

/**
 * Blocks commits of writers that do not know the current state of the group. The scan after this
 * call then sees all blobs that matter. Blobs committed earlier are referenced and their shards are
 * durable. Blobs committed later report the shard of a moving slot as missing, and an emptied group
 * gets no new blobs.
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
