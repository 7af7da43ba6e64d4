import { hasCode } from '@azimuth/common';
import { groupsOfSplit, indexGroupNames, splitsBetween } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { indexGroupOfKey } from '@azimuth/records';

import type { ClusterView } from './cluster-view';

/** Most polls while waiting for the cluster map to show an index group split (usually 1 to 2 s). */
const SPLIT_WAITS_MAX = 20;
const SPLIT_WAIT_MS = 250;

/**
 * The names of all index groups, each tagged with the number of its last split, if any, as in
 * `index-0@3`. A group rejects an outdated tag with WRONG_GROUP, so a caller with a stale list
 * cannot silently miss the keys that have moved to a new group.
 */
export function indexGroupsOf(map: Pick<ClusterMap, 'settings'>): string[] {
  return indexGroupNames(map.settings.indexGroups).map((group) => withLastSplit(group, map));
}

/** Names the index group that holds a key, tagged with its last split, if any: `index-0@3`. */
export function listingGroupOf(
  address: Parameters<typeof indexGroupOfKey>[0],
  map: Pick<ClusterMap, 'settings'>,
): string {
  return withLastSplit(indexGroupOfKey(address, map.settings.indexGroups), map);
}

function withLastSplit(group: string, { settings }: Pick<ClusterMap, 'settings'>): string {
  const { indexGroups, foundedIndexGroups = indexGroups } = settings;
  const split = splitsBetween(foundedIndexGroups, indexGroups).findLast((each) =>
    Object.values(groupsOfSplit(each)).includes(group),
  );
  return split === undefined ? group : groupAfterSplit(group, split);
}

/** Returns a name like `index-0@3`: `index-0` after the split that led to 3 index groups. */
export function groupAfterSplit(group: string, split: number): string {
  return `${group}@${split}`;
}

/** Parses a name like `index-0@3`: Raft group `index-0` after the split that led to 3 groups. */
export function parseIndexGroup(name: string): { readonly group: string; readonly split?: number } {
  const at = name.indexOf('@');
  return at < 0 ? { group: name } : { group: name.slice(0, at), split: Number(name.slice(at + 1)) };
}

/**
 * Runs `work` on the names of all index groups, and again when one of them has split meanwhile.
 * Meant for client requests: a background job can simply fail and run again.
 *
 * @throws StoreError WRONG_GROUP when the view does not show the split within 5 s
 */
export async function overIndexGroups<Result>(
  view: Pick<ClusterView, 'map' | 'waitForChange'>,
  work: (groups: readonly string[]) => Promise<Result>,
): Promise<Result> {
  for (let waits = 0; ; waits += 1) {
    const groups = indexGroupsOf(view.map());
    try {
      return await work(groups);
    } catch (error) {
      if (!hasCode(error, 'WRONG_GROUP') || waits === SPLIT_WAITS_MAX) throw error;
    }
    if (view.map().settings.indexGroups === groups.length) await view.waitForChange(SPLIT_WAIT_MS);
  }
}
