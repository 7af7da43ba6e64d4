import { mapLimited, sumOf } from '@azimuth/common';
import { compareKeys, NAMED_BYTES_MAX, NAMED_KEYS_MAX } from '@azimuth/records';
import type { HistoryPosition, IndexQueries, RewindProgress, RewindStep } from '@azimuth/records';

import type { CallOptions } from '../metadata/metadata-client';
import { overIndexGroups } from '../view/index-groups';
import type { IndexAccess } from './bucket-usage';

const GROUPS_IN_PARALLEL = 8;

type Plan = IndexQueries['PlanRewind'];
type GroupPage = Plan['result'] & { readonly group: string };

/** The changes that roll one key range of a bucket back to an earlier point in time. */
export interface RewindPage {
  readonly groups: readonly { readonly group: string; readonly steps: readonly RewindStep[] }[];
  /** The last key of the page; null on the final page. */
  readonly lastKey: string | null;
}

/** Plans the steps that restore the next page of a bucket's keys to an earlier time. */
export async function planRewind(
  { metadata, view }: IndexAccess,
  query: Plan['args'],
  options: CallOptions,
): Promise<RewindPage> {
  const plan = async (group: string, from?: HistoryPosition): Promise<GroupPage> => ({
    group,
    ...(await metadata.queryIndex(group, 'PlanRewind', { ...query, from }, options)),
  });
  const pages = await overIndexGroups(view, async (groups) => {
    const firsts = await mapLimited(groups, GROUPS_IN_PARALLEL, (group) => plan(group));
    // The index groups' pages are merged up to the key `end`. A group that returned an empty page
    // before reaching `end` may still have steps in that range, so keep querying it.
    const end = lastKeyOf(firsts);
    return mapLimited(firsts, GROUPS_IN_PARALLEL, async (first) => {
      let page = first;
      while (page.steps.length === 0 && page.next && isUpTo(page.next, end))
        page = await plan(page.group, page.next);
      return page;
    });
  });
  const lastKey = lastKeyOf(pages);
  const isCovered = (step: RewindStep): boolean => isUpTo(step, lastKey);
  const groups = pages.map(({ group, steps }) => ({ group, steps: steps.filter(isCovered) }));
  return { groups, lastKey };
}

function lastKeyOf(pages: readonly GroupPage[]): string | null {
  const ends = pages.flatMap(({ steps, isTruncated }) => (isTruncated ? steps.slice(-1) : []));
  return ends.map(({ key }) => key).sort(compareKeys)[0] ?? null;
}

function isUpTo({ key }: { readonly key: string }, lastKey: string | null): boolean {
  return lastKey === null || compareKeys(key, lastKey) <= 0;
}

/** Returns what a point-in-time bucket restore must do with each key of a page, in key order. */
export function stepsOf({ groups }: RewindPage): readonly RewindStep[] {
  return groups.flatMap(({ steps }) => steps).sort((a, b) => compareKeys(a.key, b.key));
}

/** Adds steps to a rewind's progress, listing the first keys that it cannot rewind. Pure. */
export function addSteps(before: RewindProgress, steps: readonly RewindStep[]): RewindProgress {
  const progress = { ...before, named: [...before.named] };
  let namedBytes = sumOf(before.named.map(({ key }) => Buffer.byteLength(key)));
  for (const step of steps) {
    const { key, action } = step;
    progress[action] += 1;
    if (step.action === 'restore') progress.restoredBytes += step.sizeBytes;
    if (action !== 'gone' && action !== 'written') continue;
    namedBytes += Buffer.byteLength(key);
    if (namedBytes <= NAMED_BYTES_MAX && progress.named.length < NAMED_KEYS_MAX)
      progress.named.push({ key, action });
  }
  return progress;
}
