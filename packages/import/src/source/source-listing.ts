/**
 * Listings of the source. MinIO ends a resumed listing early without an error, so its end counts
 * only after a second request has brought nothing new.
 */
import { unescape } from 'node:querystring';

import { KEY_BYTES_MAX, parseXml } from '@azimuth/messages';
import { compareKeys } from '@azimuth/records';
import { elementsOf, textOf, unquoted } from '@azimuth/s3-client';

import { SourceError, TOO_LONG } from './source-store';
import type { SourceCall, SourceStore } from './source-store';

export const VERSIONS_PER_KEY_MAX = 100_000;
const PAGE_ENTRIES = 1_000;
/** Tenants decide how long an entry is. A page with longer ones is asked for in parts. */
const ENTRY_BYTES = 8 * 1024;
const PAGE_PARTS = 8;
/** MinIO takes a listing of one entry for the lookup of a key. */
const SMALLEST_PAGE = { entries: 2, bytesMax: 16 * 1024 * 1024 };
const TAGS_MAX = 10;
const ENTRY_NAMES = ['Version', 'DeleteMarker', 'Contents', 'CommonPrefixes'];

/** A version or a delete marker of the source. */
export interface SourceEntry {
  readonly key: string;
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
  readonly sizeBytes: number;
  /** Without quotes; empty for a delete marker. */
  readonly etag: string;
  readonly lastModifiedMs: number;
  /** Only MinIO lists them. Null when it has not done so for this version. */
  readonly marks?: Marks | null;
}

/** The lock fields are as in the headers. */
interface Marks {
  readonly tags: string;
  readonly mode: string;
  readonly until: string;
  readonly hold: string;
  readonly hasCustomerKey: boolean;
}

/** A key with its versions, newest first. Beyond `VERSIONS_PER_KEY_MAX`, only one more is there. */
export interface SourceKey {
  readonly key: string;
  readonly versions: readonly SourceEntry[];
}

export interface Listing {
  readonly bucket: string;
  /** False lists the current objects. */
  readonly withVersions: boolean;
  readonly prefix?: string;
  readonly delimiter?: string;
  readonly afterKey?: string | null;
  readonly limit?: number;
}

interface Marker {
  readonly key: string;
  readonly versionId?: string;
}

interface SourcePage {
  readonly entries: readonly SourceEntry[];
  readonly prefixes: readonly string[];
  readonly next: Marker | null;
}

/** Yields all pages. An entry may come twice. */
export async function* listPages(
  source: SourceStore,
  listing: Listing,
  signal: AbortSignal,
): AsyncGenerator<SourcePage> {
  // MinIO's own form of a marker gives a full page where the plain key does not.
  const after = (key: string): Marker => ({
    key: source.isMinio ? `${key}[minio_cache:v2,return:]` : key,
  });
  let lastKey = startOf(listing);
  if (lastKey === null) return;
  let marker: Marker | null = lastKey === '' ? null : after(lastKey);
  for (;;) {
    const page = await readPage(source, listing, marker, signal);
    yield page;
    lastKey = greatestKey(page, lastKey);
    if (page.next === null && (marker === null || !source.isMinio)) return;
    const next = page.next ?? after(lastKey);
    if (next.key === marker?.key && next.versionId === marker.versionId) {
      if (page.next === null) return;
      throw new SourceError('a listing of the source does not advance');
    }
    marker = next;
  }
}

/** MinIO takes no marker from outside the prefix. Null when all its keys come before the marker. */
function startOf({ prefix = '', afterKey }: Listing): string | null {
  if (afterKey == null || compareKeys(afterKey, prefix) < 0) return '';
  return afterKey.startsWith(prefix) ? afterKey : null;
}

function greatestKey({ entries, prefixes }: SourcePage, known: string): string {
  const keys = [entries.at(-1)?.key ?? '', prefixes.at(-1) ?? ''];
  return keys.reduce((a, b) => (compareKeys(a, b) < 0 ? b : a), known);
}

/**
 * Yields the keys after `afterKey`. With `byFolder`, it asks for each folder in turn, which is
 * another way through the source, and does not share the faults of a flat listing.
 */
export async function* listKeys(
  source: SourceStore,
  { byFolder = false, ...listing }: Omit<Listing, 'withVersions'> & { byFolder?: boolean },
  signal: AbortSignal,
): AsyncGenerator<SourceKey> {
  const all = { ...listing, withVersions: true, delimiter: byFolder ? '/' : '' };
  let [key, versions] = ['', new Map<string, SourceEntry>()];
  for await (const entry of listEntries(source, all, signal)) {
    if (entry.key === listing.afterKey) continue;
    if (entry.key !== key && versions.size > 0) yield { key, versions: [...versions.values()] };
    // A key begins again when the version that a marker names was deleted.
    if (entry.key !== key || entry.isLatest)
      [key, versions] = [entry.key, new Map<string, SourceEntry>()];
    if (versions.size <= VERSIONS_PER_KEY_MAX) versions.set(entry.versionId, entry);
  }
  if (versions.size > 0) yield { key, versions: [...versions.values()] };
}

async function* listEntries(
  source: SourceStore,
  listing: Listing,
  signal: AbortSignal,
): AsyncGenerator<SourceEntry> {
  const { prefix = '', delimiter, afterKey = null } = listing;
  let folder = delimiter === '/' ? folderOf(afterKey ?? '', prefix) : '';
  if (folder !== '') yield* listEntries(source, { ...listing, prefix: folder }, signal);
  const rest = { ...listing, afterKey: folder || afterKey };
  for await (const { entries, prefixes } of listPages(source, rest, signal)) {
    const items = [...entries, ...prefixes.map((key) => ({ key }))];
    if (prefixes.length > 0) items.sort((a, b) => compareKeys(a.key, b.key));
    for (const item of items) {
      if ('versionId' in item) yield item;
      else if (item.key.length > prefix.length && compareKeys(item.key, folder) > 0) {
        folder = item.key;
        yield* listEntries(source, { ...listing, prefix: folder, afterKey: null }, signal);
      }
    }
  }
}

/** The folder directly below `prefix` that has the key; empty when there is none. */
function folderOf(key: string, prefix: string): string {
  return key.slice(0, key.indexOf('/', prefix.length) + 1);
}

/** The names of all buckets. */
export async function listBuckets(source: SourceStore, signal: AbortSignal): Promise<string[]> {
  const xml = (await source.send({ bucket: '' }, signal)).body.toString();
  requireDocument(xml, /<\/ListAllMyBucketsResult>\s*$/);
  return elementsOf(xml, 'Bucket').map(({ content }) => textOf(content, 'Name'));
}

async function readPage(
  source: SourceStore,
  listing: Listing,
  marker: Marker | null,
  signal: AbortSignal,
): Promise<SourcePage> {
  const { bucket, withVersions, limit = PAGE_ENTRIES } = listing;
  const isSmallest = limit <= SMALLEST_PAGE.entries;
  // The markers and the prefix take the room of one more entry.
  const call = {
    bucket,
    query: queryOf(listing, marker, limit),
    answerBytesMax: (limit + 1) * ENTRY_BYTES,
  };
  try {
    const plain = isSmallest ? { ...call, answerBytesMax: SMALLEST_PAGE.bytesMax } : call;
    const page = parsePage((await source.send(plain, signal)).body.toString());
    return source.isMinio && withVersions ? await withMarks(page, source, call, signal) : page;
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    if (error.code === TOO_LONG && !isSmallest) {
      const fewer = Math.max(SMALLEST_PAGE.entries, Math.floor(limit / PAGE_PARTS));
      return readPage(source, { ...listing, limit: fewer }, marker, signal);
    }
    // MinIO refuses a prefix that none of its keys can have.
    if (/^XMinioInvalid(?:Object|Resource)Name$/.test(error.code))
      return { entries: [], prefixes: [], next: null };
    if (!withVersions || error.status !== 501) throw error;
    return readPage(source, { ...listing, withVersions: false }, marker, signal);
  }
}

function queryOf(
  { withVersions, prefix, delimiter }: Listing,
  marker: Marker | null,
  limit: number,
) {
  const ofVersions = {
    versions: '',
    'key-marker': marker?.key,
    'version-id-marker': marker?.versionId,
  };
  return {
    ...(withVersions ? ofVersions : { marker: marker?.key }),
    ...(prefix !== '' && { prefix }),
    ...(delimiter !== '' && { delimiter }),
    'encoding-type': 'url',
    'max-keys': String(limit),
  };
}

/**
 * Adds the marks from MinIO's listing with metadata. Tenants have written most of that answer, so
 * it never says what exists, and a version gets marks only when it is there exactly once.
 */
async function withMarks(
  page: SourcePage,
  source: SourceStore,
  call: SourceCall,
  signal: AbortSignal,
): Promise<SourcePage> {
  if (page.entries.length === 0) return page;
  const found = new Map<string, Marks | null>();
  try {
    const query = { ...call.query, metadata: 'true' };
    const { body } = await source.send({ ...call, query }, signal);
    // Each start counts, so that no element can hide another.
    const [, ...versions] = body.toString().split('<Version>', PAGE_ENTRIES + 2);
    for (const fields of versions.length > PAGE_ENTRIES ? [] : versions) {
      const key = unescape(textOf(fields.slice(0, ENTRY_BYTES), 'Key').replaceAll('+', ' '));
      const id = `${textOf(fields, 'VersionId') || 'null'} ${key}`;
      found.set(id, found.has(id) ? null : marksIn(fields));
    }
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
  }
  const marked = (entry: SourceEntry): SourceEntry =>
    entry.isDeleteMarker
      ? entry
      : { ...entry, marks: found.get(`${entry.versionId} ${entry.key}`) ?? null };
  return { ...page, entries: page.entries.map(marked) };
}

function parsePage(xml: string): SourcePage {
  requireDocument(xml, /<\/List(?:Versions|ObjectVersions|Bucket)Result>\s*$/);
  const isEncoded = xml.includes('<EncodingType>url<');
  const keyIn = (text: string, name: string): string => decoded(textOf(text, name), isEncoded);
  const [entries, prefixes] = [[] as SourceEntry[], [] as string[]];
  for (const { name: element, content: fields } of elementsOf(xml, ...ENTRY_NAMES)) {
    if (element === 'CommonPrefixes') prefixes.push(keyIn(fields, 'Prefix'));
    else entries.push(parseEntry(keyIn(fields, 'Key'), element, fields));
  }
  const isTruncated = textOf(xml, 'IsTruncated');
  requireDocument(isTruncated, /^(?:true|false)$/);
  if (isTruncated === 'false') return { entries, prefixes, next: null };
  const key = keyIn(xml, 'NextKeyMarker') || keyIn(xml, 'NextMarker') || entries.at(-1)?.key;
  if (key === undefined) throw new SourceError('a listing of the source does not say how to go on');
  const versionId = textOf(xml, 'NextVersionIdMarker');
  return { entries, prefixes, next: { key, ...(versionId !== '' && { versionId }) } };
}

function parseEntry(key: string, element: string, fields: string): SourceEntry {
  const isDeleteMarker = element === 'DeleteMarker';
  const size = isDeleteMarker ? '0' : textOf(fields, 'Size');
  const lastModifiedMs = Date.parse(textOf(fields, 'LastModified'));
  const isKey = key !== '' && Buffer.byteLength(key) <= KEY_BYTES_MAX;
  if (!isKey || !/^\d{1,15}$/.test(size) || Number.isNaN(lastModifiedMs))
    throw new SourceError(
      `the source lists a malformed entry: ${JSON.stringify(key.slice(0, 99))}`,
    );
  return {
    key,
    versionId: textOf(fields, 'VersionId') || 'null',
    isLatest: element === 'Contents' || textOf(fields, 'IsLatest') === 'true',
    isDeleteMarker,
    sizeBytes: Number(size),
    etag: isDeleteMarker ? '' : unquoted(textOf(fields, 'ETag')),
    lastModifiedMs: Math.max(0, lastModifiedMs),
  };
}

function marksIn(rest: string): Marks | null {
  const [fields = '', after] = rest.slice(0, ENTRY_BYTES).split('</Version>', 2);
  const tags = textOf(fields, 'UserTags').split(/&(?:amp;)?/, TAGS_MAX + 1);
  if (after === undefined || tags.length > TAGS_MAX) return null;
  const metadata = textOf(fields, 'UserMetadata').toLowerCase();
  const lock = (name: string) => textOf(metadata, `x-amz-object-lock-${name}`).toUpperCase();
  return {
    tags: tags.join('&'),
    mode: lock('mode'),
    until: lock('retain-until-date'),
    hold: lock('legal-hold'),
    hasCustomerKey: metadata.includes('<x-amz-server-side-encryption-customer-algorithm>'),
  };
}

function decoded(text: string, isEncoded: boolean): string {
  try {
    const plain = text.includes('&') ? parseXml(Buffer.from(`<a>${text}</a>`)).text : text;
    return isEncoded ? decodeURIComponent(plain.replaceAll('+', ' ')) : plain;
  } catch {
    throw new SourceError(`the source lists a name that is not UTF-8: ${text.slice(0, 99)}`);
  }
}

/** A page of a proxy must not pass for an empty bucket. */
function requireDocument(text: string, pattern: RegExp): void {
  if (!pattern.test(text.slice(-100))) throw new SourceError('the source did not send a listing');
}
