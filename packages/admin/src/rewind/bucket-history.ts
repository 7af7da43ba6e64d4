import { indexGroupsOf } from '@azimuth/cluster-client';
import { getOrAdd, invalidArgument } from '@azimuth/common';
import { CHANGE_COUNT_MS } from '@azimuth/records';
import type { BucketRecord, ChangeCount, DeletedBucket, IndexQueries } from '@azimuth/records';
import { DAY_MS, windowDaysOf } from '@azimuth/s3-protocol';

import type { Call } from '../operation';

const STEPS_MAX = 60;
/** Most principals named in a bucket's change history. The rest are grouped as `others`. */
const AUTHORS_MAX = 100;
const OTHER_AUTHORS = 'others';

type Query = IndexQueries['ListChangeCounts'];

/**
 * Returns a histogram of a bucket's overwrites and deletes, with at most {@link STEPS_MAX} time
 * intervals. Its `changes` list the nonzero counts per interval and principal, oldest first.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export async function readHistory(
  call: Call,
  bucket: BucketRecord | DeletedBucket,
  period: { readonly sinceMs: number | undefined; readonly untilMs: number | undefined },
) {
  const { bucketId, createdMs } = bucket;
  const windowDays = windowDaysOf(bucket, call.view.documents());
  if ('versioning' in bucket && bucket.versioning === 'unversioned' && windowDays === 0)
    throw invalidArgument('the bucket has neither versioning nor a recovery window');
  const untilMs = Math.min(period.untilMs ?? Infinity, call.clock.wallMs());
  const sinceMs = Math.max(period.sinceMs ?? untilMs - DAY_MS, createdMs);
  if (period.sinceMs !== undefined && period.sinceMs > untilMs)
    throw invalidArgument('the period begins after its end, or in the future');
  const fromMs = sinceMs - (sinceMs % CHANGE_COUNT_MS);
  const minutes = Math.max(1, Math.floor((untilMs - fromMs) / CHANGE_COUNT_MS) + 1);
  const stepMs = Math.ceil(minutes / STEPS_MAX) * CHANGE_COUNT_MS;
  const steps = Math.ceil((minutes * CHANGE_COUNT_MS) / stepMs);
  const byAuthor = new Map<string, Map<number, ChangeCount>>();
  for await (const count of readCounts(call, bucketId, fromMs, untilMs)) {
    const isNamed = byAuthor.has(count.author) || byAuthor.size < AUTHORS_MAX;
    const author = isNamed ? count.author : OTHER_AUTHORS;
    const ofAuthor = getOrAdd(byAuthor, author, () => new Map<number, ChangeCount>());
    const step = Math.floor((count.firstMs - fromMs) / stepMs);
    ofAuthor.set(step, addCounts({ ...count, author }, ofAuthor.get(step)));
  }
  const ofAuthors = [...byAuthor.values()];
  const byTime = (a: ChangeCount, b: ChangeCount): number => a.firstMs - b.firstMs;
  return {
    createdMs,
    windowDays,
    fromMs,
    untilMs,
    stepMs,
    steps,
    changes: ofAuthors
      .flatMap((counts) => [...counts].map(([step, count]) => ({ step, ...count })))
      .sort(byTime),
    authors: ofAuthors.map((counts) => [...counts.values()].reduce(addCounts)).sort(byTime),
  };
}

async function* readCounts(
  { metadata, view, signal }: Call,
  bucketId: string,
  sinceMs: number,
  untilMs: number,
): AsyncGenerator<ChangeCount> {
  for (const group of indexGroupsOf(view.map())) {
    let page: Query['result'] | null = null;
    do {
      const query: Query['args'] = { bucketId, sinceMs, from: page?.next ?? null };
      page = await metadata.queryIndex(group, 'ListChangeCounts', query, { signal });
      yield* page.counts.filter(({ firstMs }) => firstMs <= untilMs);
    } while (page.next !== null && (page.counts[0]?.firstMs ?? 0) <= untilMs + CHANGE_COUNT_MS);
  }
}

function addCounts(one: ChangeCount, other: ChangeCount | undefined): ChangeCount {
  if (other === undefined) return one;
  return {
    author: one.author,
    firstMs: Math.min(one.firstMs, other.firstMs),
    lastMs: Math.max(one.lastMs, other.lastMs),
    overwrites: one.overwrites + other.overwrites,
    deletes: one.deletes + other.deletes,
    versionDeletes: one.versionDeletes + other.versionDeletes,
  };
}
