/**
 * The client for listings of other S3 stores. It returns every listed entry, or fails. A store may
 * still omit entries or list them in any order: see docs/decisions/0048-other-stores.md.
 */
import { elementsAt, invalidArgument, readXml, textAt } from '@azimuth/common';
import type { XmlElement } from '@azimuth/common';

import { unquoted } from './element-text';
import { encodeQuery } from './url-encoding';
import type { QueryParameters } from './url-encoding';

/** The largest page of the S3 API, in entries. */
export const PAGE_ENTRIES_MAX = 1_000;
const ROOT_NAMES = ['ListVersionsResult', 'ListObjectVersionsResult', 'ListBucketResult'];
const ENTRY_NAMES = ['Version', 'DeleteMarker', 'Contents'];

/** The parameters that all pages of a listing share. */
export interface ListRequest {
  readonly operation: 'ListObjectVersions' | 'ListObjects' | 'ListObjectsV2';
  readonly prefix?: string;
  readonly delimiter?: string;
  /** Entries per page. Default: {@link PAGE_ENTRIES_MAX}. */
  readonly limit?: number;
}

/** The position after which a page begins: a continuation token, or markers. */
export interface ListCursor {
  readonly token?: string;
  readonly key?: string;
  readonly versionId?: string;
}

/** A listed version or delete marker. ListObjects entries count as latest, with the id `null`. */
export interface ListedVersion {
  readonly key: string;
  readonly versionId: string;
  readonly isDeleteMarker: boolean;
  readonly isLatest: boolean;
  readonly sizeBytes: number;
  /** The ETag without quotes; empty for a delete marker, and when the store lists none. */
  readonly etag: string;
  readonly lastModifiedMs: number;
  /** The version's attributes, encoded as in `x-amz-azimuth-replica`. Only Azimuth lists them. */
  readonly replicaHeader?: string | undefined;
}

/** One response of a listing, in the order of the store. */
export interface ListPage {
  readonly entries: readonly ListedVersion[];
  readonly prefixes: readonly string[];
  readonly next: ListCursor | null;
}

/**
 * Yields all pages of a listing.
 *
 * @param get sends a GET with this query to the bucket, and returns the body of the response
 * @throws StoreError as {@link parseListPage} and {@link paginate}; the errors of `get`
 */
export function listBucket(
  request: ListRequest,
  get: (query: string) => Promise<Buffer>,
): AsyncGenerator<ListPage> {
  return paginate(null, async (cursor) =>
    parseListPage(await get(encodeQuery(listQuery(request, cursor)))),
  );
}

/**
 * Follows the cursors of a listing to its end.
 *
 * @throws StoreError INVALID_ARGUMENT when the cursors form a cycle
 */
export async function* paginate<Page extends ListPage>(
  start: ListCursor | null,
  readPage: (cursor: ListCursor | null) => Promise<Page>,
): AsyncGenerator<Page> {
  // Detect a repeating cursor in constant memory, with Brent's cycle detection.
  let visited = JSON.stringify(start);
  for (let [cursor, count] = [start, 1]; ; count += 1) {
    const page = await readPage(cursor);
    yield page;
    if (page.next === null) return;
    cursor = page.next;
    const position = JSON.stringify(cursor);
    if (position === visited) throw badListing(`repeats its listing at ${position.slice(0, 200)}`);
    if (Number.isInteger(Math.log2(count))) visited = position;
  }
}

/** Returns the query parameters for the page after `cursor`. */
export function listQuery(request: ListRequest, cursor: ListCursor | null): QueryParameters {
  const { operation, prefix, delimiter, limit = PAGE_ENTRIES_MAX } = request;
  const { token, key, versionId } = cursor ?? {};
  const shared = {
    ...(prefix !== '' && { prefix }),
    ...(delimiter !== '' && { delimiter }),
    'encoding-type': 'url',
    'max-keys': String(limit),
  };
  if (operation === 'ListObjectVersions')
    return { ...shared, versions: '', 'key-marker': key, 'version-id-marker': versionId };
  // Fall back to ListObjects V1 if the store answered a V2 request with a marker.
  return operation === 'ListObjects' || key !== undefined
    ? { ...shared, marker: key }
    : { ...shared, 'list-type': '2', 'continuation-token': token };
}

/**
 * Parses a response of any of the three listing operations.
 *
 * @throws StoreError INVALID_ARGUMENT when it is no listing, or has a malformed entry
 */
export function parseListPage(body: Buffer): ListPage {
  const root = requireDocument(body, ROOT_NAMES);
  // Some stores ignore `encoding-type`, so only the response says whether keys are encoded.
  const decode = textAt(root, 'EncodingType') === 'url' ? urlDecoded : (text: string) => text;
  const entries = root.children
    .filter(({ name }) => ENTRY_NAMES.includes(name))
    .map((entry) => parseEntry(entry, decode(textAt(entry, 'Key') ?? '')));
  const prefixes = elementsAt(root, 'CommonPrefixes', 'Prefix').map(({ text }) => decode(text));
  const isTruncated = textAt(root, 'IsTruncated');
  if (isTruncated === 'false') return { entries, prefixes, next: null };
  if (isTruncated !== 'true') throw badListing('does not say whether its listing is truncated');
  return { entries, prefixes, next: nextCursor(root, { entries, prefixes }, decode) };
}

/**
 * Parses a response of ListBuckets into the names.
 *
 * @throws StoreError INVALID_ARGUMENT when it is another document
 */
export function parseBucketNames(body: Buffer): string[] {
  const root = requireDocument(body, ['ListAllMyBucketsResult']);
  return elementsAt(root, 'Buckets', 'Bucket').map((bucket) => textAt(bucket, 'Name') ?? '');
}

function nextCursor(
  root: XmlElement,
  { entries, prefixes }: Omit<ListPage, 'next'>,
  decode: (text: string) => string,
): ListCursor {
  const field = (name: string): string => textAt(root, name) ?? '';
  const token = field('NextContinuationToken');
  if (token !== '') return { token };
  const lastKey = entries.at(-1)?.key ?? '';
  const marker = field('NextKeyMarker') || field('NextMarker') || lastKey;
  if (marker === '') throw badListing('truncates its listing without a marker');
  // Ceph RGW and Swift do not URL-encode the marker. One that already equals the last decoded key
  // or prefix must therefore not be decoded again.
  const key = marker === lastKey || marker === prefixes.at(-1) ? marker : decode(marker);
  const versionId = field('NextVersionIdMarker');
  return { key, ...(versionId !== '' && { versionId }) };
}

function parseEntry(entry: XmlElement, key: string): ListedVersion {
  const field = (name: string): string => textAt(entry, name) ?? '';
  const isDeleteMarker = entry.name === 'DeleteMarker';
  const size = isDeleteMarker ? '0' : field('Size');
  const lastModifiedMs = Date.parse(field('LastModified'));
  if (key === '' || !/^\d{1,15}$/.test(size) || Number.isNaN(lastModifiedMs))
    throw badListing(`lists a malformed entry: ${JSON.stringify(key.slice(0, 99))}`);
  return {
    key,
    versionId: field('VersionId') || 'null',
    isDeleteMarker,
    isLatest: entry.name === 'Contents' || field('IsLatest') === 'true',
    sizeBytes: Number(size),
    etag: isDeleteMarker ? '' : unquoted(field('ETag')),
    lastModifiedMs: Math.max(0, lastModifiedMs),
    replicaHeader: textAt(entry, 'AzimuthReplica'),
  };
}

function urlDecoded(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '));
  } catch {
    throw badListing(`lists a name that is not URL-encoded UTF-8: ${text.slice(0, 99)}`);
  }
}

/** Parses a listing and checks its root, so a proxy's error page is not read as an empty bucket. */
function requireDocument(body: Buffer, names: readonly string[]): XmlElement {
  const root = readXml(body);
  if (root === null || !names.includes(root.name)) throw badListing('did not send a listing');
  return root;
}

function badListing(what: string): Error {
  return invalidArgument(`the other store ${what}`);
}
