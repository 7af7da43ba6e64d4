import CRC32 from 'crc-32';

import { callGateway, hasCode, parseXml, Refusal } from './call';
import type { Sent } from './call';
import { elementsAt, textAt } from './xml';

export interface Address {
  readonly bucket: string;
  readonly key?: string;
  readonly versionId?: string;
}

type Query = Record<string, string | undefined>;

const NOT_SET = /^(?:NoSuch(?!Bucket$|Key$|Version$).*|.*ConfigurationNotFoundError)$/;

export function targetOf({ bucket, key, versionId }: Address, query: Query = {}): string {
  const path = (key === undefined ? [bucket] : [bucket, ...key.split('/')])
    .map(encodeURIComponent)
    .join('/');
  const pairs = Object.entries({ ...query, versionId }).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encodeURIComponent(value)}`,
  );
  return `/${path}${pairs.length === 0 ? '' : `?${pairs.join('&')}`}`;
}

export function s3(method: string, address: Address, query: Query = {}, sent: Sent = {}) {
  return callGateway(targetOf(address, query), { ...sent, method });
}

/** Sends an S3 request and parses the XML response. Also throws for an error inside a 200. */
export async function s3Xml(...call: Parameters<typeof s3>): Promise<Element> {
  const root = parseXml(await (await s3(...call)).text());
  if (root.localName === 'Error') throw new Refusal(textAt(root, 'Code'), textAt(root, 'Message'));
  return root;
}

/** Returns an object's headers. After a 400, a GET fetches the error body that HEAD lacks. */
export async function headersOf(address: Address): Promise<Record<string, string>> {
  const { headers } = await s3('HEAD', address).catch(async (error: unknown) => {
    if (hasCode(error, /^Status400$/))
      await s3('GET', address, {}, { headers: { range: 'bytes=0-0' } });
    throw error;
  });
  return Object.fromEntries(headers);
}

export function crc32Of(bytes: Uint8Array): string {
  const sum = CRC32.buf(bytes);
  return btoa(String.fromCharCode(...[24, 16, 8, 0].map((shift) => (sum >>> shift) & 255)));
}

/** Builds a request body with the CRC32 header that S3 requires for configuration documents. */
export function documentOf(text: string, headers: Record<string, string> = {}): Sent {
  const body = new TextEncoder().encode(text);
  return { body, headers: { ...headers, 'x-amz-checksum-crc32': crc32Of(body) } };
}

/** The text of a setting, such as `lifecycle`; null when it is not set. */
export function readSetting(address: Address, name: string): Promise<string | null> {
  return s3('GET', address, { [name]: '' }).then(
    (response) => response.text(),
    (error: unknown) => {
      if (hasCode(error, NOT_SET)) return null;
      throw error;
    },
  );
}

/** Writes a subresource such as `lifecycle`, or deletes it if `text` is null. */
export function writeSetting(address: Address, name: string, text: string | null, headers = {}) {
  const query = { [name]: '' };
  return text === null
    ? s3('DELETE', address, query)
    : s3('PUT', address, query, documentOf(text, headers));
}

/** One row of a listing: a folder, an object version or a delete marker. */
export interface Entry {
  readonly kind: 'folder' | 'object' | 'marker';
  readonly key: string;
  readonly versionId?: string;
  readonly isLatest: boolean;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
  readonly etag: string;
  readonly storageClass: string;
}

export interface Listing {
  readonly bucket: string;
  readonly prefix: string;
  readonly hasFolders: boolean;
  readonly hasVersions: boolean;
  readonly limit: number;
  /** Lists the bucket as it was at this time. */
  readonly at?: string;
}

const KINDS = new Map<string, Entry['kind']>([
  ['CommonPrefixes', 'folder'],
  ['Contents', 'object'],
  ['Version', 'object'],
  ['DeleteMarker', 'marker'],
]);

/** Lists one page of a bucket, folders first. The cost is independent of the bucket size. */
export async function listPage(
  { bucket, prefix, hasFolders, hasVersions, limit, at }: Listing,
  after: Query,
) {
  const root = await s3Xml(
    'GET',
    { bucket },
    {
      ...(hasVersions ? { versions: '' } : { 'list-type': '2' }),
      ...after,
      prefix,
      delimiter: hasFolders ? '/' : undefined,
      'encoding-type': 'url',
      'max-keys': `${limit}`,
    },
    { headers: at === undefined ? {} : { 'x-amz-azimuth-at': at } },
  );
  const decoded = (element: Element, name: string): string =>
    decodeURIComponent(textAt(element, name).replaceAll('+', ' '));
  const entries = [...root.children].flatMap((element): Entry[] => {
    const kind = KINDS.get(element.localName);
    if (kind === undefined) return [];
    return [
      {
        kind,
        key: decoded(element, kind === 'folder' ? 'Prefix' : 'Key'),
        versionId: textAt(element, 'VersionId') || undefined,
        isLatest: textAt(element, 'IsLatest') !== 'false',
        sizeBytes: Number(textAt(element, 'Size')),
        modifiedMs: Date.parse(textAt(element, 'LastModified')),
        etag: textAt(element, 'ETag'),
        storageClass: textAt(element, 'StorageClass'),
      },
    ];
  });
  const next: Query = hasVersions
    ? {
        'key-marker': decoded(root, 'NextKeyMarker'),
        'version-id-marker': textAt(root, 'NextVersionIdMarker') || undefined,
      }
    : { 'continuation-token': textAt(root, 'NextContinuationToken') };
  return {
    entries: entries.sort((a, b) => Number(b.kind === 'folder') - Number(a.kind === 'folder')),
    next: textAt(root, 'IsTruncated') === 'true' ? next : null,
  };
}

/** Yields all objects under a folder entry, or else the entry itself. */
export async function* objectsOf(bucket: string, entry: Entry): AsyncGenerator<Entry> {
  if (entry.kind !== 'folder') {
    yield entry;
    return;
  }
  const listing = {
    bucket,
    prefix: entry.key,
    hasFolders: false,
    hasVersions: false,
    limit: 1_000,
  };
  for (let after: Query | null = {}; after !== null;) {
    const page = await listPage(listing, after);
    yield* page.entries;
    after = page.next;
  }
}

export async function listBuckets() {
  const root = parseXml(await (await callGateway('/')).text());
  return elementsAt(root, 'Buckets/Bucket').map((each) => ({
    name: textAt(each, 'Name'),
    createdMs: Date.parse(textAt(each, 'CreationDate')),
  }));
}

/** Headers that CopyObject drops unless repeated. Losing the KMS key would bypass its policy. */
const KEPT_IN_COPY =
  /^x-amz-(?:server-side-encryption(?:-aws-kms-key-id)?|website-redirect-location)$/;

/** Copies a version if its ETag is unchanged, preserving its storage class and KMS key. */
export async function copyObject(bucket: string, source: Entry, to: Address, mayReplace: boolean) {
  const from = { bucket, key: source.key, versionId: source.versionId };
  const own = Object.entries(await headersOf(from));
  const headers = {
    ...Object.fromEntries(
      own.filter(([name, value]) => KEPT_IN_COPY.test(name) && value !== 'AES256'),
    ),
    'x-amz-copy-source': targetOf(from),
    'x-amz-copy-source-if-match': source.etag,
    'x-amz-storage-class': source.storageClass,
    ...(!mayReplace && { 'if-none-match': '*' }),
  };
  return s3Xml('PUT', to, {}, { headers });
}

/** Deletes an object, unless it was replaced after the listing has shown it. */
export function deleteObject(bucket: string, { key, etag }: Entry) {
  return s3('DELETE', { bucket, key }, {}, { headers: { 'if-match': etag } });
}
