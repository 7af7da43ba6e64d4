/**
 * Lists the import source. MinIO can wrongly report a continued listing as complete, so we ask once
 * more after the last page, and stop only if that returns nothing new.
 */
import { isDeepStrictEqual } from 'node:util';

import { hasCode } from '@azimuth/common';
import { compareKeys } from '@azimuth/records';
import {
  KEY_BYTES_MAX,
  listQuery,
  PAGE_ENTRIES_MAX,
  paginate,
  parseBucketNames,
  parseListPage,
} from '@azimuth/s3-protocol';
import type { ListCursor, ListPage, ListRequest } from '@azimuth/s3-protocol';

import { ENTRY_BYTES, withMarks } from './minio-marks';
import type { MarkedVersion } from './minio-marks';
import { SourceError, TOO_LONG } from './source-store';
import type { SourceStore } from './source-store';

export const VERSIONS_PER_KEY_MAX = 100_000;
const PAGE_PARTS = 8;
/** The smallest listing page. Not 1, for which MinIO looks up the prefix as a key instead. */
const SMALLEST_PAGE = { entries: 2, bytesMax: 16 * 1024 * 1024 };
const RELISTED_PAGE_ENTRIES = 769;
/** How many subfolders of one folder a walk remembers. Beyond that, it may visit one twice. */
const FOLDERS_MAX = 20_000;

export type SourceEntry = MarkedVersion;

/** A source key's versions, newest first. More than `VERSIONS_PER_KEY_MAX` means truncated. */
export interface SourceKey {
  readonly key: string;
  readonly versions: readonly SourceEntry[];
}

interface Listing extends ListRequest {
  readonly bucket: string;
  readonly afterKey?: string | null;
}

interface SourcePage extends ListPage {
  readonly entries: readonly SourceEntry[];
}

/** Yields all pages of a listing that is paged by markers. An entry may come twice. */
export async function* listPages(
  source: SourceStore,
  listing: Listing,
  signal: AbortSignal,
): AsyncGenerator<SourcePage> {
  // Use MinIO's own marker format: given a plain key as the marker, it may cut the page short.
  const after = (key: string): ListCursor => ({
    key: source.isMinio ? `${key}[minio_cache:v2,return:]` : key,
  });
  const startKey = startOf(listing);
  if (startKey === null) return;
  let lastKey = startKey;
  yield* sourcePages(startKey === '' ? null : after(startKey), async (cursor) => {
    const page = await readPage(source, listing, cursor, signal);
    lastKey = greatestKey(page, lastKey);
    if (page.next !== null || cursor === null || !source.isMinio) return page;
    return isDeepStrictEqual(cursor, after(lastKey)) ? page : { ...page, next: after(lastKey) };
  });
}

/** Yields the ListObjectsV2 pages of a source bucket, from `start` on. */
export function listCurrentObjects(
  source: SourceStore,
  { bucket, start }: { readonly bucket: string; readonly start: ListCursor | null },
  signal: AbortSignal,
): AsyncGenerator<SourcePage> {
  const listing = { bucket, operation: 'ListObjectsV2' } as const;
  return sourcePages(start, (cursor) => readPage(source, listing, cursor, signal));
}

async function* sourcePages(...args: Parameters<typeof paginate<SourcePage>>) {
  try {
    yield* paginate(...args);
  } catch (error) {
    throw asSourceError(error);
  }
}

/** Converts a parse error to a SourceError: a malformed listing is the source's fault. */
function asSourceError(error: unknown): unknown {
  return hasCode(error, 'INVALID_ARGUMENT') ? new SourceError(error.reason) : error;
}

/**
 * Returns the marker at which a listing starts: `afterKey`, or '' if that sorts before the prefix,
 * because MinIO rejects markers outside the prefix. Null if no key with the prefix can follow.
 */
function startOf({ prefix = '', afterKey }: Listing): string | null {
  if (afterKey == null || compareKeys(afterKey, prefix) < 0) return '';
  return afterKey.startsWith(prefix) ? afterKey : null;
}

function greatestKey({ entries, prefixes }: SourcePage, known: string): string {
  const keys = [entries.at(-1)?.key ?? '', prefixes.at(-1) ?? ''];
  return keys.reduce((a, b) => (compareKeys(a, b) < 0 ? b : a), known);
}

/**
 * Yields the source's keys after `afterKey`. `byFolder` lists each folder with a delimiter, to find
 * keys that a buggy flat listing omits. If the source lists out of order, a key may be yielded
 * several times, each with some of its versions.
 */
export async function* listKeys(
  source: SourceStore,
  { byFolder = false, ...listing }: Omit<Listing, 'operation'> & { byFolder?: boolean },
  signal: AbortSignal,
): AsyncGenerator<SourceKey> {
  const walk = byFolder && { delimiter: '/' };
  const all = { ...listing, ...walk, operation: 'ListObjectVersions' } as const;
  const versions = new Map<string, SourceEntry>();
  let key = '';
  for await (const entry of listEntries(source, all, signal)) {
    if (entry.key === listing.afterKey) continue;
    if (entry.key !== key && versions.size > 0) {
      yield { key, versions: newestFirst([...versions.values()]) };
      versions.clear();
    }
    key = entry.key;
    // If the last version of a listing page is deleted before the next page is read, the source
    // store lists that key's versions again. Keep only the later occurrence of each version.
    versions.delete(entry.versionId);
    if (versions.size <= VERSIONS_PER_KEY_MAX) versions.set(entry.versionId, entry);
  }
  if (versions.size > 0) yield { key, versions: newestFirst([...versions.values()]) };
}

/**
 * Keeps a key's versions in their listed order, except that the one marked latest goes first, and a
 * trailing `null` version is placed by its time, because SeaweedFS always lists it last.
 */
function newestFirst(listed: readonly SourceEntry[]): readonly SourceEntry[] {
  const last = listed.at(-1);
  if (last === undefined || listed.length === 1) return listed;
  const others = listed.slice(0, -1);
  const newer = others.findLastIndex((each) => each.lastModifiedMs >= last.lastModifiedMs);
  const ordered = last.versionId === 'null' ? others.toSpliced(newer + 1, 0, last) : listed;
  const latest = ordered.find(({ isLatest }) => isLatest);
  return latest === undefined ? ordered : withLatest(latest, ordered);
}

/** Returns the versions of a key with `latest` first, and as the only one marked so. */
export function withLatest(latest: SourceEntry, versions: readonly SourceEntry[]): SourceEntry[] {
  const older = versions.filter(({ versionId }) => versionId !== latest.versionId);
  return [latest, ...older].map((entry, at) => ({ ...entry, isLatest: at === 0 }));
}

async function* listEntries(
  source: SourceStore,
  listing: Listing,
  signal: AbortSignal,
): AsyncGenerator<SourceEntry> {
  const { prefix = '', delimiter, afterKey = null } = listing;
  const folder = delimiter === '/' ? folderOf(afterKey ?? '', prefix) : '';
  if (folder !== '') yield* listEntries(source, { ...listing, prefix: folder }, signal);
  const rest = { ...listing, afterKey: folder || afterKey };
  const below = (key: string) =>
    listEntries(source, { ...listing, prefix: key, afterKey: null }, signal);
  // Track visited folders, because a page that resumes after a folder may list it again.
  const walked = new Set([folder]);
  const newFoldersOf = ({ prefixes }: SourcePage): string[] => {
    const folders = [...new Set(prefixes)].filter(
      (key) => key.length > prefix.length && !walked.has(key),
    );
    for (const key of folders) if (walked.size < FOLDERS_MAX) walked.add(key);
    return folders;
  };
  let pagesCount = 0;
  for await (const page of listPages(source, rest, signal)) {
    pagesCount += 1;
    const items = [...page.entries, ...newFoldersOf(page).map((key) => ({ key }))];
    for (const item of items.sort((a, b) => compareKeys(a.key, b.key))) {
      if ('versionId' in item) yield item;
      else yield* below(item.key);
    }
  }
  if (delimiter === undefined || pagesCount === 1 || walked.size >= FOLDERS_MAX) return;
  // List again with another page size, because SeaweedFS omits a folder at a page boundary.
  for await (const page of listPages(source, { ...rest, limit: RELISTED_PAGE_ENTRIES }, signal))
    for (const key of newFoldersOf(page)) yield* below(key);
}

/** The folder directly below `prefix` that has the key; empty when there is none. */
function folderOf(key: string, prefix: string): string {
  return key.slice(0, key.indexOf('/', prefix.length) + 1);
}

export async function listBuckets(source: SourceStore, signal: AbortSignal): Promise<string[]> {
  const { body } = await source.send({ bucket: '' }, signal);
  try {
    return parseBucketNames(body);
  } catch (error) {
    throw asSourceError(error);
  }
}

async function readPage(
  source: SourceStore,
  listing: Listing,
  cursor: ListCursor | null,
  signal: AbortSignal,
): Promise<SourcePage> {
  const { bucket, operation, limit = PAGE_ENTRIES_MAX } = listing;
  const isSmallest = limit <= SMALLEST_PAGE.entries;
  // The `+ 1` leaves room for the response's other fields, such as Prefix and NextMarker.
  const call = {
    bucket,
    query: listQuery(listing, cursor),
    responseBytesMax: (limit + 1) * ENTRY_BYTES,
  };
  try {
    const plain = isSmallest ? { ...call, responseBytesMax: SMALLEST_PAGE.bytesMax } : call;
    const page = parseListPage((await source.send(plain, signal)).body);
    page.entries.forEach(requireKeyLength);
    if (!source.isMinio || operation !== 'ListObjectVersions') return page;
    return { ...page, entries: await withMarks(page.entries, source, call, signal) };
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    if (error.code === TOO_LONG && !isSmallest) {
      const fewer = Math.max(SMALLEST_PAGE.entries, Math.floor(limit / PAGE_PARTS));
      return readPage(source, { ...listing, limit: fewer }, cursor, signal);
    }
    // MinIO rejects a prefix that is invalid in its keys. No key matches, so the page is empty.
    if (/^XMinioInvalid(?:Object|Resource)Name$/.test(error.code))
      return { entries: [], prefixes: [], next: null };
    if (operation === 'ListObjects' || error.status !== 501) throw error;
    return readPage(source, { ...listing, operation: 'ListObjects' }, cursor, signal);
  }
}

function requireKeyLength({ key }: SourceEntry): void {
  if (Buffer.byteLength(key) > KEY_BYTES_MAX)
    throw new SourceError(`the source lists a key that is too long: ${key.slice(0, 99)}`);
}
