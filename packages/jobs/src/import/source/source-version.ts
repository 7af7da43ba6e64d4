/** Reads individual versions and their attributes from the import source. */
import type { ByteSource } from '@azimuth/common';
import { DEFAULT_CONTENT_TYPE } from '@azimuth/objects';
import { RETENTION_MODES } from '@azimuth/records';
import type { VersionAttributes, VersionHead, VersionLock } from '@azimuth/records';
import { changeHold, isHeld, parseTaggingResponse, textOf, unquoted } from '@azimuth/s3-protocol';
import type { ByteRange } from '@azimuth/s3-protocol';

import { listKeys, withLatest } from './source-listing';
import type { SourceEntry, SourceKey } from './source-listing';
import { headerOf, SourceError } from './source-store';
import type { SourceCall, SourceHeaders, SourceStore } from './source-store';

const STORED_HEADER =
  /^(?:cache-control|content-(?:disposition|encoding|language|type)|expires|x-amz-website-redirect-location)$/;
/** MinIO's error codes for a key or version id that it cannot store. */
const IMPOSSIBLE_NAME =
  /^(?:XMinioInvalid(?:Object|Resource)Name|KeyTooLongError|InvalidArgument)$/;
const METADATA_PREFIX = 'x-amz-meta-';
/** Page size for listing one key. Most have few versions, and the rest of a page is wasted. */
const ONE_KEY_PAGE_ENTRIES = 50;
const WITH_CHECKSUM = { 'x-amz-checksum-mode': 'ENABLED' };

export interface SourceBucket {
  readonly source: SourceStore;
  readonly name: string;
  readonly hasObjectLock: boolean;
  /** This cluster's region. Legal holds are tracked per region, and imported ones go under it. */
  readonly region: string;
  readonly signal: AbortSignal;
}

export type SourceAttributes = Pick<VersionAttributes, 'headers' | 'userMetadata' | 'tags'> &
  VersionLock;

export interface SourceHead {
  /** The version, parsed from the HEAD response. Its modification time is in whole seconds. */
  readonly entry: SourceEntry;
  readonly headers: SourceHeaders;
}

/**
 * False for a key like `a/../b`, which the import source or a proxy may normalize. Fetch such a key
 * only if the source lists it, or a client could get an object that it may not read.
 */
export function isPlainKey(key: string): boolean {
  return !/^\/|\/\/|(?:^|\/)[\s\u0085]*\.\.?[\s\u0085]*(?:\/|$)|__XLDIR__/.test(key);
}

/** Sends a HEAD. Null when the source has no such version. A `versionId` of null is the latest. */
export async function headVersion(
  { source, name, signal }: SourceBucket,
  key: string,
  versionId: string | null,
): Promise<SourceHead | null> {
  const query = { versionId: versionId ?? undefined };
  const call = { method: 'HEAD', bucket: name, key, query, headers: WITH_CHECKSUM } as const;
  const { headers, status } = await source.send(call, signal).catch((error: unknown) => {
    if (!(error instanceof SourceError) || error.code === 'NoSuchBucket') throw error;
    if ([404, 405].includes(error.status) || IMPOSSIBLE_NAME.test(error.code)) return error;
    throw error;
  });
  const isDeleteMarker = headerOf(headers, 'x-amz-delete-marker') === 'true';
  if (status >= 300 && !isDeleteMarker) return null;
  const entry = {
    key,
    versionId: headerOf(headers, 'x-amz-version-id') ?? versionId ?? 'null',
    isLatest: versionId === null,
    isDeleteMarker,
    sizeBytes: isDeleteMarker ? 0 : Number(headerOf(headers, 'content-length')),
    etag: isDeleteMarker ? '' : unquoted(headerOf(headers, 'etag') ?? ''),
    lastModifiedMs: Math.max(0, Date.parse(headerOf(headers, 'last-modified') ?? '') || 0),
  };
  if (!Number.isSafeInteger(entry.sizeBytes)) throw new SourceError('the source names no size');
  return { entry, headers };
}

/**
 * Lists one key's versions at the source, and asks HEAD which is the latest. `isHidden` means that
 * only HEAD found it. For example, MinIO does not list `a/b` while an object `a` exists.
 */
export async function lookAtKey(
  bucket: SourceBucket,
  key: string,
): Promise<Pick<SourceKey, 'versions'> & { readonly isHidden?: boolean }> {
  const versions = await listedVersionsOf(bucket, key);
  const [first] = versions;
  if (first === undefined) {
    const found = isPlainKey(key) ? await headVersion(bucket, key, null) : null;
    return found === null ? { versions } : { versions: [found.entry], isHidden: true };
  }
  const served = (await headVersion(bucket, key, null).catch(unlessUnreadable))?.entry;
  // HEAD normally overrides the listing on which version is current. It cannot for a delete marker,
  // because some stores omit the marker's version id from the HEAD response.
  if (served === undefined || served.isDeleteMarker) return { versions };
  const listed = versions.find(({ versionId }) => versionId === served.versionId);
  const latest = listed?.isDeleteMarker === false ? listed : served;
  return { versions: withLatest(latest, versions), isHidden: listed === undefined };
}

/**
 * True if the source is MinIO and a parent path of `key` is an object, as `a` may be for `a/b/c`.
 * MinIO omits such keys from its listings.
 */
export async function isBelowMinioObject(bucket: SourceBucket, key: string): Promise<boolean> {
  if (!bucket.source.isMinio) return false;
  for (let end = key.indexOf('/', 1); end > 0; end = key.indexOf('/', end + 1)) {
    const above = await headVersion(bucket, key.slice(0, end), null).catch(unlessUnreadable);
    if (above !== null) return true;
  }
  return false;
}

async function listedVersionsOf({ source, name, signal }: SourceBucket, key: string) {
  const listing = { bucket: name, prefix: key, limit: ONE_KEY_PAGE_ENTRIES };
  for await (const first of listKeys(source, listing, signal))
    return first.key === key ? first.versions : [];
  return [];
}

/** Replaces the listed ETag with that from HEAD. SeaweedFS and Swift list a wrong one, or none. */
export async function withServedEtag(
  bucket: SourceBucket,
  entry: SourceEntry,
): Promise<SourceEntry> {
  const served = (await headVersion(bucket, entry.key, idOf(entry)).catch(unlessUnreadable))?.entry;
  const isSame = served?.versionId === entry.versionId && served.sizeBytes === entry.sizeBytes;
  return isSame ? { ...entry, etag: served.etag } : entry;
}

/** Maps a SourceError to null. It is reported later, when the version fails to be copied. */
function unlessUnreadable(error: unknown): null {
  if (error instanceof SourceError) return null;
  throw error;
}

/** The version id to send, if any. Some stores reject the id "null" for a current version. */
export function idOf({ versionId, isLatest }: SourceEntry): string | null {
  return versionId === 'null' && isLatest ? null : versionId;
}

export function callFor({ name }: SourceBucket, entry: SourceEntry, query = {}): SourceCall {
  return { bucket: name, key: entry.key, query: { ...query, versionId: idOf(entry) ?? undefined } };
}

/** Reads a version, or a range of it, from the import source. Rejects if its ETag has changed. */
export function readVersion<Result>(
  bucket: SourceBucket,
  entry: SourceEntry,
  range: ByteRange | null,
  use: (body: ByteSource, headers: SourceHeaders) => Promise<Result>,
): Promise<Result> {
  const { from, to } = range ?? { from: 0, to: entry.sizeBytes };
  const span = to - from === entry.sizeBytes ? null : `${from}-${to - 1}`;
  const headers = span === null ? WITH_CHECKSUM : { range: `bytes=${span}` };
  const call = { ...callFor(bucket, entry), headers, sizeBytes: to - from };
  return bucket.source.read(call, bucket.signal, (received, body) => {
    requireSameEtag(received, entry);
    if (span !== null && headerOf(received, 'content-range') !== `bytes ${span}/${entry.sizeBytes}`)
      throw new SourceError('the source sent another range than we asked for');
    return use(body, received);
  });
}

export function requireSameEtag(headers: SourceHeaders, { etag }: SourceEntry): void {
  if (unquoted(headerOf(headers, 'etag') ?? '') !== etag)
    throw new SourceError('the source has changed the version since it listed it');
}

/**
 * Reads a source version's attributes. S3 silently omits tag and lock headers that the caller may
 * not read, so they are requested separately, which turns a missing permission into an error.
 *
 * @param asksForTags requests the tags even when the headers report none
 * @param here our copy's Object Lock state; its legal hold is reused if the source agrees
 */
export async function attributesIn(
  bucket: SourceBucket,
  { entry, headers }: SourceHead,
  { asksForTags = false, here = {} }: { asksForTags?: boolean; here?: VersionLock } = {},
): Promise<SourceAttributes> {
  const { source, signal, hasObjectLock, region } = bucket;
  const isObject = (sent: SourceHeaders): boolean =>
    headerOf(sent, 'etag') === headerOf(headers, 'etag') &&
    headerOf(sent, 'content-length') === String(entry.sizeBytes);
  const request = async (isNeeded: boolean, query: object): Promise<string> =>
    isNeeded ? source.findOfObject(callFor(bucket, entry, query), isObject, signal) : '';
  const lock = (name: string) => headerOf(headers, `x-amz-object-lock-${name}`);
  const [tagging, retained, held] = await Promise.all([
    request(asksForTags || Number(headerOf(headers, 'x-amz-tagging-count')) > 0, { tagging: '' }),
    request(hasObjectLock && lock('mode') === undefined, { retention: '' }),
    request(hasObjectLock && lock('legal-hold') === undefined, { 'legal-hold': '' }),
  ]);
  const retention = retentionOf(
    lock('mode') ?? textOf(retained, 'Mode'),
    lock('retain-until-date') ?? textOf(retained, 'RetainUntilDate'),
  );
  const legalHold = holdOf(lock('legal-hold') ?? textOf(held, 'Status'), here, region);
  const texts = Object.entries(headers).map(([name, value]) => [name, String(value)] as const);
  const stored = texts.filter(([name, value]) => STORED_HEADER.test(name) && value !== '');
  const metadata = texts
    .filter(([name]) => name.startsWith(METADATA_PREFIX))
    .map(([name, value]) => [name.slice(METADATA_PREFIX.length), value] as const);
  return {
    headers: { 'content-type': DEFAULT_CONTENT_TYPE, ...Object.fromEntries(stored) },
    userMetadata: Object.fromEntries(metadata),
    tags: tagsIn(tagging),
    ...(retention && { retention }),
    ...(legalHold && { legalHold }),
  };
}

/** True if the listed tags or Object Lock differ from our copy's, or could not be listed. */
export function hasOtherMarks({ marks }: SourceEntry, head: VersionHead): boolean {
  if (marks == null) return marks === null;
  const sorted = (tags: Iterable<readonly string[]>) => JSON.stringify([...tags].sort());
  const { mode = '', untilMs = 0 } = head.retention ?? {};
  return (
    sorted(new URLSearchParams(marks.tags)) !== sorted(Object.entries(head.tags)) ||
    marks.mode !== mode ||
    (mode !== '' && Date.parse(marks.until) !== untilMs) ||
    (marks.hold === 'ON') !== isHeld(head)
  );
}

function retentionOf(name: string, until: string): VersionLock['retention'] {
  if (name === '') return undefined;
  const mode = RETENTION_MODES.find((each) => each === name.toUpperCase());
  const untilMs = Date.parse(until);
  if (mode !== undefined && untilMs >= 0) return { mode, untilMs };
  throw new SourceError(`the source shows a retention that we do not know: ${name} ${until}`);
}

function holdOf(status: string, here: VersionLock, region: string): VersionLock['legalHold'] {
  if (!/^(?:on|off|)$/i.test(status))
    throw new SourceError(`the source shows a legal hold that we do not know: ${status}`);
  const isOn = status.toUpperCase() === 'ON';
  const isSame = isOn === isHeld(here) && (status === '' || here.legalHold !== undefined);
  return isSame ? here.legalHold : changeHold(here, region, isOn);
}

/** Parses the source's tags unchanged, including those that our clients may not set. */
function tagsIn(xml: string): VersionAttributes['tags'] {
  const tags = xml === '' ? {} : parseTaggingResponse(Buffer.from(xml));
  if (tags === null) throw new SourceError('its tags are malformed');
  return tags;
}
