import { mapLimited } from '@azimuth/common';

import { IN_TIME, PARALLEL_MAX } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import type { RepairSample } from './durability-statement';

/** Maximum repair queue entries to read from each index group. The rest are only counted. */
const ENTRIES_MAX = 200;

/** Samples the oldest entries of each index group's repair queue. Null if any query fails. */
export async function collectRepairs(
  { metadata, view }: ClusterAccess,
  indexGroups: readonly string[],
): Promise<RepairSample | null> {
  const responses = await mapLimited(indexGroups, PARALLEL_MAX, async (group) => {
    const page = { kind: 'repair', afterId: null, limit: ENTRIES_MAX } as const;
    const { entries } = await metadata.queryIndex(group, 'ListOutbox', page, IN_TIME);
    if (entries.length === 0) return { entries, total: 0, owners: [] };
    const { repairEntries } = await metadata.queryIndex(group, 'CountOutbox', {}, IN_TIME);
    const blobIds = entries.map(({ blob }) => blob.blobId);
    const owners = await metadata.queryIndex(group, 'ResolveBlobs', { blobIds }, IN_TIME);
    return { entries, total: Math.max(repairEntries, entries.length), owners };
  }).catch(() => null);
  if (responses === null) return null;
  const total = responses.reduce((sum, response) => sum + response.total, 0);
  const buckets = total === 0 ? [] : [...view.buckets()];
  const names = new Map(buckets.map(({ bucketId, name }) => [bucketId, name]));
  const objects = responses.flatMap(({ entries, owners }) =>
    entries.flatMap(({ blob }, index) => {
      const { bucketId = '', key = '' } = owners[index]?.owner ?? {};
      const bucket = names.get(bucketId);
      return bucket === undefined ? [] : [[blob.blobId, { bucket, key }] as const];
    }),
  );
  return { entries: responses.flatMap(({ entries }) => entries), total, objects: new Map(objects) };
}
