import { mapLimited, sumOf } from '@azimuth/common';
import { compareKeys, NAMED_BYTES_MAX, NAMED_KEYS_MAX } from '@azimuth/records';
import type { HistoryPosition, IndexQueries, RewindProgress, RewindStep } from '@azimuth/records';

import type { CallOptions } from '../metadata/metadata-client';
import { overIndexGroups } from '../view/index-groups';
import type { IndexAccess } from './bucket-usage';

const GROUPS_IN_PARALLEL = 8;

type Plan = IndexQueries['PlanRewind'];

/** The steps of a rewind for all keys after one key and up to another. */
export interface RewindPage {
  readonly groups: readonly { readonly group: string; readonly steps: readonly RewindStep[] }[];
  /** The last of these keys; null when no key follows. */
  readonly lastKey: string | null;
}

/** Plans the next keys in all index groups. The position names no group, so it survives splits. */
export async function planRewind(
  { metadata, view }: IndexAccess,
  query: Plan['args'],
  options: CallOptions,
): Promise<RewindPage> {
  const pages = await overIndexGroups(view, (groups) =>
    mapLimited(groups, GROUPS_IN_PARALLEL, async (group) => {
      for (let from: HistoryPosition | undefined; ;) {
        const page: Plan['result'] = await metadata.queryIndex(
          group,
          'PlanRewind',
          { ...query, from },
          options,
        );
        if (page.steps.length > 0 || page.next === undefined) return { group, ...page };
        from = page.next;
      }
    }),
  );
  const ends = pages.flatMap(({ steps, isTruncated }) => (isTruncated ? steps.slice(-1) : []));
  const lastKey = ends.map(({ key }) => key).sort(compareKeys)[0] ?? null;
  const isCovered = ({ key }: RewindStep) => lastKey === null || compareKeys(key, lastKey) <= 0;
  const groups = pages.map(({ group, steps }) => ({ group, steps: steps.filter(isCovered) }));
  return { groups, lastKey };
}

/** The steps of all groups, by key. */
export function stepsOf({ groups }: RewindPage): readonly RewindStep[] {
  return groups.flatMap(({ steps }) => steps).sort((a, b) => compareKeys(a.key, b.key));
}

/** Counts the steps, and names the first keys that a rewind leaves behind. Pure. */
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
