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
import { requirePointInTime } from '../../point-in-time';
import type { S3Request } from '../../request';

/**
 * A listing asks each index group for its expected share of the page's keys, plus a margin of this
 * many standard deviations. The margin is too small in about one query in a thousand.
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

interface GroupPage<Entry> extends ListedPage<Entry, ListPosition> {
  readonly isTruncated: boolean;
}

type ListArgs = IndexQueries['ListObjects']['args'];
type ListVersionsArgs = IndexQueries['ListVersions']['args'];

/**
 * Lists one page of a bucket by querying all index groups and merging the results in key order. The
 * page is linearizable, because each index group's result is (K-8).
 */
export async function listPage(
  bucket: BucketRecord,
  query: Omit<ListArgs, 'bucketId'>,
  request: S3Request,
  context: OperationContext,
): Promise<ObjectPage> {
  const { signal } = request;
  const asOf = requirePointInTime(bucket, request, { header: AT_HEADER, versionId: null }, context);
  // With `max-keys=0`, the page is never truncated, whatever the bucket holds (K-2).
  if (query.limit === 0) return { entries: [], commonPrefixes: [], next: null };
  const { prefix, delimiter, after, limit } = query;
  const common = { bucketId: bucket.bucketId, prefix, delimiter, withRows: true };
  if (asOf !== undefined) return listPageAt({ ...common, ...asOf, after, limit }, signal, context);
  // If the bucket is being imported from another store, list that store before our own index, so
  // that the page includes keys written here in the meantime.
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

/** Adds a page from the store being imported. For a key in both stores, the last modified wins. */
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
 * Lists one page of the keys that existed at a past time. A query scans a limited range and may
 * find none. We then query again, because ListObjects clients cannot continue after an empty page.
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
 * Lists one page of versions and delete markers (V-14). Asks each index group for a full page, as
 * one key's versions could fill it, and only once, so that they come from one consistent snapshot.
 */
export async function listVersionPage(
  bucket: BucketRecord,
  query: Omit<ListVersionsArgs, 'bucketId'>,
  { signal }: S3Request,
  context: OperationContext,
): Promise<VersionPage> {
  if (query.limit === 0) return { entries: [], commonPrefixes: [], next: null };
  // `withHeads` returns each version's full metadata, so cap the page's bytes with `withRows`.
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
 * Reads enough from the index groups to fill a listing page of `limit` items after `after`. Keys
 * are hashed evenly over the groups, so it first asks each for its share of `limit` plus a margin.
 * That may fall short, by chance or because groups return the same common prefixes. It then asks
 * each group that has more for as many items as could be missing, which always fills the page.
 *
 * No group is queried more than twice, or for more than `limit` items.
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

/** Returns a likely upper bound on how many of `limit` keys hash to one index group. */
export function shareOfGroup(limit: number, groupsCount: number): number {
  const mean = (limit * Math.ceil(INDEX_SLOT_COUNT / groupsCount)) / INDEX_SLOT_COUNT;
  return Math.min(limit, Math.ceil(mean + SHARE_DEVIATIONS * Math.sqrt(mean)));
}

interface Item<Entry> {
  readonly key: string;
  /** The listed entry, or null if this item is a common prefix. */
  readonly entry: Entry | null;
}

/**
 * Merges index group pages in key order, deduplicating common prefixes. It stops at the earliest
 * end of a truncated page, because later items may be missing.
 */
export function mergePages<Entry extends { readonly key: string }, Position>(
  pages: readonly GroupPage<Entry>[],
  limit: number,
  positionOf: (key: string, entry: Entry | null) => Position,
): ListedPage<Entry, Position> {
  // The sort is stable, so entries with the same key keep their index group's order.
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

/** Counts the entries and distinct common prefixes in `pages` with keys <= `horizon`. */
function countUpTo(horizon: string, pages: readonly GroupPage<{ readonly key: string }>[]): number {
  const isKnown = (key: string): boolean => compareKeys(key, horizon) <= 0;
  const prefixes = new Set(pages.flatMap((page) => page.commonPrefixes.filter(isKnown)));
  const counts = pages.map(({ entries }) => entries.filter(({ key }) => isKnown(key)).length);
  return prefixes.size + sumOf(counts);
}

/** The key up to which all index groups' pages are complete; null if none is truncated. */
function horizonOf(pages: readonly GroupPage<unknown>[]): string | null {
  let horizon: string | null = null;
  for (const page of pages) {
    if (!page.isTruncated || page.next === null) continue;
    if (horizon === null || compareKeys(page.next.key, horizon) < 0) horizon = page.next.key;
  }
  return horizon;
}
