import { overIndexGroups } from '@azimuth/cluster-client';
import { mapLimited, sumOf } from '@azimuth/common';
import { sourceOf } from '@azimuth/objects';
import { INDEX_SLOT_COUNT } from '@azimuth/placement';
import { compareKeys, decodeListRows, decodeVersionRows } from '@azimuth/records';
import type {
  BucketRecord,
  IndexQueries,
  ListEntry,
  ListPosition,
  ListVersionEntry,
  VersionPosition,
} from '@azimuth/records';
import { AT_HEADER } from '@azimuth/s3-protocol';

import { GROUPS_IN_FLIGHT_MAX, inEachGroup } from '../../bucket-access';
import type { OperationContext } from '../../operation';
import { requirePast } from '../../past-time';
import type { S3Request } from '../../request';

/**
 * Each group is asked for its expected share plus this many standard deviations. One group in a
 * thousand has more.
 */
const SHARE_DEVIATIONS = 3;

export interface ListedPage<Entry, Position> {
  readonly entries: readonly Entry[];
  readonly commonPrefixes: readonly string[];
  /** The last entry or prefix of the page when more follow; null when this is the last page. */
  readonly next: Position | null;
}

export type ObjectPage = ListedPage<ListEntry, ListPosition>;
export type VersionPage = ListedPage<ListVersionEntry, VersionPosition>;

/** The answer of one index group. */
interface GroupPage<Entry> extends ListedPage<Entry, ListPosition> {
  readonly isTruncated: boolean;
}

type ListArgs = IndexQueries['ListObjects']['args'];
type ListVersionsArgs = IndexQueries['ListVersions']['args'];

/**
 * Reads one page of a bucket. It asks all index groups, each of which holds the keys of its slots,
 * and merges the answers in key order. The page is linearizable, because each group's answer is
 * (K-8).
 */
export async function listPage(
  bucket: BucketRecord,
  query: Omit<ListArgs, 'bucketId'>,
  request: S3Request,
  context: OperationContext,
): Promise<ObjectPage> {
  const { signal } = request;
  const past = requirePast(bucket, request, { header: AT_HEADER, versionId: null }, context);
  // An empty page is complete, whatever the bucket holds (K-2).
  if (query.limit === 0) return { entries: [], commonPrefixes: [], next: null };
  const { prefix, delimiter, after, limit } = query;
  const common = { bucketId: bucket.bucketId, prefix, delimiter, withRows: true };
  if (past !== undefined) return listPageAt({ ...common, ...past, after, limit }, signal, context);
  // The source comes first, so that a key which a client takes over meanwhile is in our pages.
  const theirs = await sourceOf(bucket, context)?.list(bucket, query, signal);
  const pages = await overIndexGroups(context.view, (groups) =>
    readEnough(groups, { after, limit }, async (group, part) => {
      const args: ListArgs = { ...common, ...part };
      const page = await context.metadata.queryIndex(group, 'ListObjects', args, { signal });
      return page.rows === undefined ? page : { ...page, entries: decodeListRows(page.rows) };
    }),
  );
  return mergePages(
    theirs === undefined ? pages : withSource(pages, theirs),
    limit,
    objectPosition,
  );
}

/** Of two entries for one key, the newer one stays. */
function withSource(pages: readonly GroupPage<ListEntry>[], theirs: GroupPage<ListEntry>) {
  const newer = new Map(theirs.entries.map((entry) => [entry.key, entry]));
  const isKept = ({ key, lastModifiedMs }: ListEntry): boolean => {
    if (lastModifiedMs >= (newer.get(key)?.lastModifiedMs ?? 0)) newer.delete(key);
    return !newer.has(key);
  };
  const ours = pages.map((page) => ({ ...page, entries: page.entries.filter(isKept) }));
  return [...ours, { ...theirs, entries: [...newer.values()] }];
}

function objectPosition(key: string, entry: ListEntry | null): ListPosition {
  return { key, isPrefix: entry === null };
}

/**
 * A group looks at a limited number of keys, and may find none that existed at the time. We then
 * ask again, because clients of ListObjects cannot go on after an empty page.
 */
async function listPageAt(
  query: IndexQueries['ListObjectsAt']['args'],
  signal: AbortSignal,
  context: OperationContext,
): Promise<ObjectPage> {
  for (let { after } = query; ;) {
    const args = { ...query, after };
    const pages = await inEachGroup(context, (group) =>
      context.metadata.queryIndex(group, 'ListObjectsAt', args, { signal }),
    );
    const [page, horizon] = [mergePages(pages, query.limit, objectPosition), horizonOf(pages)];
    if (page.next !== null || horizon === null) return page;
    after = { key: horizon, isPrefix: false };
  }
}

/**
 * Reads one page of all versions and delete markers (V-14). Each group is asked once for a whole
 * page, for two reasons. Keys are spread evenly over the groups, but versions may not be. And all
 * versions of a key are in one group, so a single query shows them at one moment.
 */
export async function listVersionPage(
  bucket: BucketRecord,
  query: Omit<ListVersionsArgs, 'bucketId'>,
  { signal }: S3Request,
  context: OperationContext,
): Promise<VersionPage> {
  if (query.limit === 0) return { entries: [], commonPrefixes: [], next: null };
  // Heads can be large, and only a page of rows is limited in bytes.
  const withRows = query.withHeads === true;
  const args: ListVersionsArgs = { bucketId: bucket.bucketId, withRows, ...query };
  const pages = await inEachGroup(context, async (group) => {
    const page = await context.metadata.queryIndex(group, 'ListVersions', args, { signal });
    return page.rows === undefined ? page : { ...page, entries: decodeVersionRows(page.rows) };
  });
  return mergePages(pages, query.limit, (key, entry) => ({
    key,
    versionId: entry?.versionId ?? null,
    isPrefix: entry === null,
  }));
}

interface Part {
  readonly after: ListPosition | null;
  readonly limit: number;
}

/**
 * Reads enough from the groups to fill a page of `limit` items after `after`. The hash spreads the
 * keys evenly over the groups, so each group is first asked for its share and a little more. This
 * may not fill the page, by chance or because the same common prefixes come from every group. Then
 * each group that may have more is asked once again, for as many items as can be missing. After
 * that the page is always full: up to the first end of a truncated group there are enough items.
 *
 * No group is asked more than twice, or for more than `limit`.
 */
export async function readEnough<Entry extends { readonly key: string }>(
  groups: readonly string[],
  { after, limit }: Part,
  read: (group: string, part: Part) => Promise<GroupPage<Entry>>,
): Promise<readonly GroupPage<Entry>[]> {
  const share = shareOfGroup(limit, groups.length);
  const first = await mapLimited(groups, GROUPS_IN_FLIGHT_MAX, async (group) => ({
    group,
    page: await read(group, { after, limit: share }),
  }));
  const pages = first.map(({ page }) => page);
  const horizon = horizonOf(pages);
  if (share === limit || horizon === null) return pages;
  const missing = limit - countUpTo(horizon, pages);
  if (missing <= 0) return pages;
  return mapLimited(first, GROUPS_IN_FLIGHT_MAX, async ({ group, page }) => {
    const behind = itemsOf(page).filter(({ key }) => compareKeys(key, horizon) > 0).length;
    if (!page.isTruncated || behind >= missing) return page;
    const more = await read(group, { after: page.next, limit: missing - behind });
    return {
      ...more,
      entries: [...page.entries, ...more.entries],
      commonPrefixes: [...page.commonPrefixes, ...more.commonPrefixes],
    };
  });
}

/**
 * How many of `limit` keys one group holds at most, except in rare cases. The number is binomial,
 * by the group's part of the slots.
 */
export function shareOfGroup(limit: number, groupsCount: number): number {
  const mean = (limit * Math.ceil(INDEX_SLOT_COUNT / groupsCount)) / INDEX_SLOT_COUNT;
  return Math.min(limit, Math.ceil(mean + SHARE_DEVIATIONS * Math.sqrt(mean)));
}

interface Item<Entry> {
  readonly key: string;
  /** Null for a common prefix. */
  readonly entry: Entry | null;
}

/**
 * Merges the pages of the groups. A prefix that comes from several groups counts once. The items
 * after the end of a truncated page are unknown, so the merged page must not go beyond that end.
 */
export function mergePages<Entry extends { readonly key: string }, Position>(
  pages: readonly GroupPage<Entry>[],
  limit: number,
  positionOf: (key: string, entry: Entry | null) => Position,
): ListedPage<Entry, Position> {
  // The sort is stable: entries of one key stay in the order of their group.
  const items = pages
    .flatMap((page): Item<Entry>[] => itemsOf(page))
    .sort((a, b) => compareKeys(a.key, b.key));
  const horizon = horizonOf(pages);
  const entries: Entry[] = [];
  const commonPrefixes: string[] = [];
  let next: Position | null = null;

  for (const { key, entry } of items) {
    if (entry === null && commonPrefixes.at(-1) === key) continue;
    const isFull = entries.length + commonPrefixes.length === limit;
    if (isFull || (horizon !== null && compareKeys(key, horizon) > 0)) {
      return { entries, commonPrefixes, next };
    }
    if (entry === null) commonPrefixes.push(key);
    else entries.push(entry);
    next = positionOf(key, entry);
  }
  return { entries, commonPrefixes, next: horizon === null ? null : next };
}

function itemsOf<Entry extends { readonly key: string }>(page: GroupPage<Entry>): Item<Entry>[] {
  return [
    ...page.entries.map((entry) => ({ key: entry.key, entry })),
    ...page.commonPrefixes.map((key) => ({ key, entry: null })),
  ];
}

/**
 * The number of items up to `horizon` in all pages. A prefix that comes from several groups counts
 * once.
 */
function countUpTo(horizon: string, pages: readonly GroupPage<{ readonly key: string }>[]): number {
  const isKnown = (key: string): boolean => compareKeys(key, horizon) <= 0;
  const prefixes = new Set(pages.flatMap((page) => page.commonPrefixes.filter(isKnown)));
  const counts = pages.map(({ entries }) => entries.filter(({ key }) => isKnown(key)).length);
  return prefixes.size + sumOf(counts);
}

/** The smallest last key of the truncated pages; null when all pages are complete. */
function horizonOf(pages: readonly GroupPage<unknown>[]): string | null {
  let horizon: string | null = null;
  for (const page of pages) {
    if (!page.isTruncated || page.next === null) continue;
    if (horizon === null || compareKeys(page.next.key, horizon) < 0) horizon = page.next.key;
  }
  return horizon;
}
