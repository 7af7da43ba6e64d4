import { hasCode, mapLimited, required, secureBytes, StoreError } from '@azimuth/common';
import { sumAmounts, sumUsages } from '@azimuth/records';
import type { BucketRecord, IndexQueries, MeteredUsage } from '@azimuth/records';

import type { CallOptions, MetadataClient } from '../metadata/metadata-client';
import type { ClusterView } from '../view/cluster-view';
import { indexGroupsOf, overIndexGroups } from '../view/index-groups';

const BUCKETS_PER_QUERY = 1_000;

type CountedPage = IndexQueries['CountScan']['result'];

export interface IndexAccess {
  readonly metadata: Pick<MetadataClient, 'index' | 'queryIndex'>;
  readonly view: Pick<ClusterView, 'map' | 'waitForChange'>;
}

/** Returns the usage counters of each of `buckets`, in order, summed over all index groups. */
export async function readUsage(
  { metadata, view }: IndexAccess,
  buckets: readonly Pick<BucketRecord, 'bucketId'>[],
  nowMs: number,
): Promise<MeteredUsage[]> {
  const usages: MeteredUsage[] = [];
  for (let from = 0; from < buckets.length; from += BUCKETS_PER_QUERY) {
    const bucketIds = buckets.slice(from, from + BUCKETS_PER_QUERY).map(({ bucketId }) => bucketId);
    const responses = await overIndexGroups(view, (groups) =>
      Promise.all(
        groups.map((group) => metadata.queryIndex(group, 'GetUsage', { bucketIds, nowMs })),
      ),
    );
    usages.push(
      ...bucketIds.map((_, index) =>
        sumUsages(responses.map((response) => required(response[index], 'usage'))),
      ),
    );
  }
  return usages;
}

/**
 * Turns on a bucket's usage counters, and initializes them by scanning what it already holds.
 *
 * @throws StoreError NOT_FOUND when a Raft leader changes during the scan
 */
export async function startMeters(
  access: IndexAccess,
  bucketId: string,
  options: CallOptions = {},
): Promise<void> {
  for (const group of indexGroupsOf(access.view.map())) {
    const { isExact } = await access.metadata.index(group, 'StartMeter', { bucketId }, options);
    if (!isExact) await recountIn(access, group, bucketId, options);
  }
}

/**
 * Recounts a bucket's versions and parts, and corrects its usage counters. Returns the true usage
 * (`counted`) and the counters (`metered`) from one snapshot, so concurrent writes skew neither.
 */
export async function recountUsage(access: IndexAccess, bucketId: string) {
  await startMeters(access, bucketId);
  const recounts = await mapLimited(indexGroupsOf(access.view.map()), 1, (group) =>
    recountIn(access, group, bucketId, {}),
  );
  return {
    counted: sumAmounts(recounts.map(({ counted }) => counted)),
    metered: sumAmounts(recounts.map(({ metered }) => metered)),
  };
}

async function recountIn(
  { metadata }: IndexAccess,
  group: string,
  bucketId: string,
  options: CallOptions,
) {
  const scan = { scanId: secureBytes(16).toString('hex'), bucketId };
  let counted = sumAmounts([]);
  let meter: CountedPage['meter'] = null;
  let from: CountedPage['next'] = null;
  await metadata.queryIndex(group, 'OpenScan', { ...scan, isHeld: false }, options);
  do {
    const query = { ...scan, from };
    const page: CountedPage = await metadata.queryIndex(group, 'CountScan', query, options);
    counted = sumAmounts([counted, page.counted]);
    meter = page.meter ?? meter;
    from = page.next;
  } while (from !== null);
  await metadata.queryIndex(group, 'CloseScan', scan, options);
  if (meter === null)
    throw new StoreError('UNAVAILABLE', { reason: 'the meter has not started yet' });
  const correction = { bucketId, revision: meter.revision, bytes: counted.bytes - meter.bytes };
  await metadata.index(group, 'CorrectMeter', correction, options).catch((error: unknown) => {
    // Ignore a conflict: a concurrent recount has already corrected the bucket's usage counter.
    if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
  });
  return { counted, metered: meter };
}
