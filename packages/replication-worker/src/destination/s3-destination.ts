import { createHash } from 'node:crypto';

import { hasCode, lookUp, required } from '@azimuth/common';
import type { Clock, NetworkContext } from '@azimuth/common';
import { isName, RETENTION_MODES, usesKms } from '@azimuth/records';
import type { Retention, VersionHead, VersionLock } from '@azimuth/records';
import {
  activeEventHold,
  coversRetention,
  encodeQuery,
  encodeValue,
  eventHoldHeaders,
  eventHoldIn,
  isHeld,
  listQuery,
  mergeLocks,
  parseListPage,
  retainUntilMs,
  textOf,
} from '@azimuth/s3-protocol';
import type { ListedVersion } from '@azimuth/s3-protocol';

import { DestinationError } from './destination';
import type { Destination, TopCopy, VersionContent } from './destination';
import type { SentOperation } from './destination-failure';
import { digestHeaders } from './digest-headers';
import { copyInParts } from './multipart-copy';
import { RemoteBucket, requireDone, VERSIONING } from './remote-bucket';
import type { DestinationPlace, RemoteAnswer } from './remote-bucket';

/** Metadata of a copy that names its source, because the copy gets an id of its own. */
const SOURCE_HEADER = 'x-amz-meta-azimuth-version-id';
/** The limit of S3 for user metadata. */
const METADATA_BYTES_MAX = 2_048;
/** With this user metadata, MinIO stores the files of an archive under their names instead. */
const EXTRACT_METADATA = 'snowball-auto-extract';
/** MinIO keeps the key `a/` under the name `a__XLDIR__`. */
const FOLDER_SUFFIX = '__XLDIR__';
/** Keys that change when they are cleaned like the path of a file. */
const UNCLEAN_PATH = /^\/|\/\/|\\|(^|\/)\.\.?(\/|$)/;
const PAGE_VERSIONS = 1_000;
/** A change asks this many versions of its key whether they are copies whose id was not noted. */
const UNKNOWN_COPIES_MAX = 8;

/** A version in the other store, and the signal for requests about it. */
interface Copy {
  readonly key: string;
  readonly versionId: string;
  readonly signal: AbortSignal;
}

/**
 * A bucket of any other S3 store. The S3 API does not let a client choose the id, the time, the
 * owner or the place of a version. So copies get their own, in the order in which they arrive, and
 * a version that is sent twice is there twice. The state of a version has the ids of its copies.
 * ACLs are not copied, because the accounts are others. Bytes, ETag, part boundaries, metadata and
 * tags are the same.
 */
export class S3Destination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #name: string;
  readonly #clock: Clock;

  constructor(place: DestinationPlace, context: NetworkContext) {
    this.#bucket = new RemoteBucket(place, context);
    this.#name = place.bucket;
    this.#clock = context.clock;
  }

  async putVersion(
    head: VersionHead,
    content: VersionContent,
    signal: AbortSignal,
  ): Promise<string> {
    // The S3 API takes such a version only with its key.
    if (content.ciphertext !== undefined)
      throw new DestinationError('version', 'DstCannotTakeSseC');
    const { key, sizeBytes, partsCount } = head;
    if (lookUp(head.userMetadata, EXTRACT_METADATA) !== undefined)
      throw new DestinationError('version', 'SrcObjectNotEligible');
    const encryption = this.#bucket.encryptionHeaders(content);
    await this.#requireOwnName(key, signal, encryption);
    const headers = {
      ...encryption,
      ...attributeHeaders(head),
      ...lockHeaders(head, this.#clock.wallMs()),
    };
    if (partsCount > 0) {
      const version = { head, content, headers, partBytes: sizeBytes, isContinued: false };
      return this.#idIn(await copyInParts(this.#bucket, version, signal), signal);
    }
    const body = { sizeBytes, source: content.read(0, sizeBytes, signal) };
    const call = {
      method: 'PUT',
      key,
      headers: { ...headers, ...digestHeaders(head, content) },
      body,
    } as const;
    return this.#idIn(await this.#bucket.request('PutObject', call, signal), signal);
  }

  async putMarker({ key }: VersionHead, signal: AbortSignal): Promise<void> {
    // Without versioning there, the DELETE would destroy an object.
    await this.check(signal);
    await this.#requireOwnName(key, signal);
    await this.#bucket.request('DeleteObject', { method: 'DELETE', key }, signal);
  }

  /**
   * Copies the tags and the lock to each copy of the version. Returns false when none of the copies
   * with a known id is there, because `verify` finds no others.
   */
  async putAttributes(head: VersionHead, signal: AbortSignal): Promise<boolean> {
    const { key, retention } = head;
    const { known, unknown } = await this.#findCopies(head, signal);
    const versionIds = new Set([...known, ...unknown]);
    for (const versionId of versionIds) {
      const copy = { key, versionId, signal };
      for (const [operation, subresource, text] of attributeDocuments(head)) {
        const answer = await this.#putDocument(copy, subresource, text);
        if (answer.code === 'NoSuchVersion') versionIds.delete(versionId);
        else requireDone(operation, answer);
      }
    }
    // Last, so that a refused retention does not keep a legal hold from the copies.
    if (retention !== undefined) {
      for (const versionId of versionIds) {
        const copy = { key, versionId, signal };
        await this.#putRetention(copy, retention);
        if (!endsStandIn(head)) continue;
        requireDone(
          'PutObjectLegalHold',
          await this.#putDocument(copy, 'legal-hold', legalHoldOf('OFF')),
        );
      }
    }
    return known.some((versionId) => versionIds.has(versionId));
  }

  /** Delete markers have no metadata, so any of them counts as the copy of a marker. */
  async findOnTop(
    heads: readonly VersionHead[],
    signal: AbortSignal,
  ): Promise<TopCopy | undefined> {
    const { key } = required(heads[0], 'version');
    const newest = (await this.#newestOf(key, 1, signal)).find(({ isLatest }) => isLatest);
    if (newest === undefined) return undefined;
    const head = newest.isDeleteMarker
      ? heads.find(({ isDeleteMarker }) => isDeleteMarker)
      : (heads.find((each) => this.#idsOf(each).includes(newest.versionId)) ??
        (await this.#sourceAmong(heads, newest, signal)));
    return head && { head, copyId: newest.isDeleteMarker ? null : newest.versionId };
  }

  async check(signal: AbortSignal): Promise<void> {
    const { body } = await this.#bucket.request('GetBucketVersioning', VERSIONING, signal);
    if (textOf(body.toString(), 'Status') !== 'Enabled') throw unversioned();
  }

  close(): void {
    this.#bucket.close();
  }

  /**
   * some stores take `/a` for `a`, so its copy would replace that of another key. The start
   * of an upload changes no object, and its answer has the key as the store understands it.
   */
  async #requireOwnName(key: string, signal: AbortSignal, headers = {}): Promise<void> {
    const refusal = (): Error => new DestinationError('version', 'DstCannotTakeKey');
    if (key.endsWith(FOLDER_SUFFIX)) throw refusal();
    if (!UNCLEAN_PATH.test(key)) return;
    // The answer must need no escapes, and slashes alone could mean the bucket.
    const probed = key.replace(/[\p{Cc}\ufffe\uffff&<>"']/gu, '_').replace(/^\/*$/, '$&_');
    const call = { method: 'POST', key: probed, query: 'uploads=', headers } as const;
    const { body } = await this.#bucket
      .request('CreateMultipartUpload', call, signal)
      .catch(async (error: unknown) => {
        if (!(error instanceof DestinationError) || error.scope === 'temporary') throw error;
        // Unless the bucket takes no copies at all, one key must not stop the others.
        await this.check(signal);
        throw refusal();
      });
    const text = body.toString();
    const query = `uploadId=${encodeValue(textOf(text, 'UploadId'))}`;
    await this.#bucket.ask({ method: 'DELETE', key: probed, query }, signal);
    if (textOf(text, 'Key') !== probed) throw refusal();
  }

  /**
   * O-25: the copy gets the later date and the stricter mode of its retention and ours.
   *
   * @throws DestinationError when the copy stays less protected than its source
   */
  async #putRetention(copy: Copy, retention: Retention): Promise<void> {
    const nowMs = this.#clock.wallMs();
    // S3 refuses a retention that has ended.
    if (retainUntilMs(retention, nowMs) <= nowMs) return this.#releaseLate(copy, retention);
    let answer = await this.#putDocument(copy, 'retention', retentionOf(retention, nowMs));
    if (retention.eventHold !== undefined && UNKNOWN_ELEMENT.includes(answer.code)) {
      return this.#putRetention(copy, {
        mode: retention.mode,
        untilMs: retainUntilMs(retention, nowMs),
      });
    }
    if (isRefusal(answer)) {
      const present = await this.#getRetention(copy);
      const isUnreleased = activeEventHold(present) && retention.eventHold?.isOn === false;
      if (isUnreleased !== true && coversRetention(present, retention)) return;
      const merged =
        mergeLocks({ retention: present }, { retention }, nowMs).retention ?? retention;
      // S3 changes the mode only with a bypass. What we know of the copy cannot get weaker by it.
      const bypass = { 'x-amz-bypass-governance-retention': 'true' };
      if (present !== undefined) {
        answer = await this.#putDocument(copy, 'retention', retentionOf(merged, nowMs), bypass);
      }
    }
    if (isRefusal(answer)) throw new DestinationError('version', 'DstPutRetentionNotPermitted');
    if (answer.code === 'NoSuchVersion') throw new DestinationError('temporary', answer.code);
    requireDone('PutObjectRetention', answer);
  }

  /**
   * The period has ended here before the release reached the copy, which would stay on hold for
   * good.
   */
  async #releaseLate(copy: Copy, { eventHold }: Retention): Promise<void> {
    if (eventHold === undefined || activeEventHold(await this.#getRetention(copy)) === undefined)
      return;
    const release = '<Retention><EventHold>OFF</EventHold></Retention>';
    requireDone('PutObjectRetention', await this.#putDocument(copy, 'retention', release));
  }

  /** Undefined when the copy has none, or the store does not tell. */
  async #getRetention({ key, versionId, signal }: Copy): Promise<Retention | undefined> {
    const query = `retention=&versionId=${encodeValue(versionId)}`;
    const answer = await this.#bucket.ask({ method: 'GET', key, query }, signal);
    if (isRefusal(answer) || answer.status === 404) return undefined;
    const text = requireDone('GetObject', answer).body.toString();
    const mode = RETENTION_MODES.find((each) => each === textOf(text, 'Mode'));
    const untilMs = Date.parse(textOf(text, 'RetainUntilDate'));
    return mode === undefined || Number.isNaN(untilMs)
      ? undefined
      : { mode, untilMs, ...eventHoldIn(textOf(text, 'EventHold'), (unit) => textOf(text, unit)) };
  }

  #putDocument(
    { key, versionId, signal }: Copy,
    subresource: string,
    text: string,
    more: Readonly<Record<string, string>> = {},
  ): Promise<RemoteAnswer> {
    const body = Buffer.from(text);
    const headers = { ...more, 'content-md5': createHash('md5').update(body).digest('base64') };
    const query = `${subresource}=&versionId=${encodeValue(versionId)}`;
    return this.#bucket.ask({ method: 'PUT', key, query, headers, body }, signal);
  }

  /** MinIO keeps one version of a key that ends in a slash, also in a bucket with versioning. */
  async #idIn({ headers }: RemoteAnswer, signal: AbortSignal): Promise<string> {
    const versionId = headers['x-amz-version-id'] ?? 'null';
    if (versionId === 'null') await this.check(signal);
    if (!isName(versionId)) throw unversioned();
    return versionId;
  }

  /** The id `null` can pass to the copy of another version. */
  #idsOf({ replication }: VersionHead): readonly string[] {
    return (lookUp(replication, this.#name)?.copyIds ?? []).filter((id) => id !== 'null');
  }

  /**
   * Returns the ids of the copies of this version that are there. An id is unknown when the answer
   * to its copy was lost. The number of requests does not depend on the number of versions.
   */
  async #findCopies(
    head: VersionHead,
    signal: AbortSignal,
  ): Promise<Record<'known' | 'unknown', readonly string[]>> {
    const { key, sizeBytes, etag } = head;
    const listed = await this.#newestOf(key, PAGE_VERSIONS, signal);
    const known: string[] = [];
    for (const versionId of this.#idsOf(head)) {
      const isListed = listed.some((version) => version.versionId === versionId);
      if (isListed || (await this.#headersOf({ key, versionId, signal }))) known.push(versionId);
    }
    const alike = listed
      .filter((version) => version.sizeBytes === sizeBytes && !known.includes(version.versionId))
      .sort((a, b) => Number(b.etag === etag) - Number(a.etag === etag));
    const unknown: string[] = [];
    for (const version of alike.slice(0, UNKNOWN_COPIES_MAX)) {
      if (await this.#sourceAmong([head], version, signal)) unknown.push(version.versionId);
    }
    return { known, unknown };
  }

  /** The versions of a key come before those of longer keys. */
  async #newestOf(key: string, limit: number, signal: AbortSignal): Promise<ListedVersion[]> {
    const query = encodeQuery(
      listQuery({ operation: 'ListObjectVersions', prefix: key, limit }, null),
    );
    const call = { method: 'GET', key: null, query } as const;
    const { body } = await this.#bucket.request('ListObjectVersions', call, signal);
    try {
      return parseListPage(body).entries.filter((version) => version.key === key);
    } catch (error) {
      if (!hasCode(error, 'INVALID_ARGUMENT')) throw error;
      throw new DestinationError('version', 'DstMalformedListing', error);
    }
  }

  /** Returns the version that this one names as its source. Several can have the same bytes. */
  async #sourceAmong(
    heads: readonly VersionHead[],
    { key, versionId, isDeleteMarker, sizeBytes, etag }: ListedVersion,
    signal: AbortSignal,
  ): Promise<VersionHead | undefined> {
    const alike = heads.filter((head) => !head.isDeleteMarker && head.sizeBytes === sizeBytes);
    if (isDeleteMarker || alike.length === 0) return undefined;
    const headers = await this.#headersOf({ key, versionId, signal });
    const head = alike.find((each) => sourceOf(each) === headers?.[SOURCE_HEADER]);
    // A client there can write other bytes with the same metadata. But with a KMS key, each store
    // makes its own ETag (E-5).
    const hasOwnEtag =
      usesKms(head?.encryption?.mode) ||
      String(headers?.['x-amz-server-side-encryption']).startsWith('aws:kms');
    return hasOwnEtag || (head?.computedEtag ?? head?.etag) === etag ? head : undefined;
  }

  async #headersOf({ key, versionId, signal }: Copy): Promise<RemoteAnswer['headers'] | null> {
    const query = `versionId=${encodeValue(versionId)}`;
    const answer = await this.#bucket.ask({ method: 'HEAD', key, query }, signal);
    // It is gone, its id is that of another store, or somebody has written it there with SSE-C.
    if (answer.status === 404 || answer.status === 400) return null;
    return requireDone('GetObject', answer).headers;
  }
}

function isRefusal({ status, code }: RemoteAnswer): boolean {
  return code === 'ObjectLocked' || (status === 403 && code === 'AccessDenied');
}

function attributeHeaders(head: VersionHead): Readonly<Record<string, string>> {
  const { headers, userMetadata, tags, storageClass } = head;
  const metadata = Object.entries(userMetadata).map(([name, value]) => [
    `x-amz-meta-${name}`,
    value,
  ]);
  return {
    ...headers,
    ...(Object.fromEntries(metadata) as Record<string, string>),
    // Not form encoding: Ceph RGW keeps a `+` as it is.
    ...(Object.keys(tags).length > 0 && { 'x-amz-tagging': encodeQuery(tags) }),
    ...(storageClass === 'STANDARD' ? {} : { 'x-amz-storage-class': storageClass }),
    ...(hasRoomForSource(head) && { [SOURCE_HEADER]: sourceOf(head) }),
  };
}

/** Some stores count the prefix of each name too. */
function hasRoomForSource(head: VersionHead): boolean {
  const texts = Object.entries(head.userMetadata).map(
    ([name, value]) => `x-amz-meta-${name}${value}`,
  );
  return [...texts, SOURCE_HEADER, sourceOf(head)].join('').length <= METADATA_BYTES_MAX;
}

/** What a store without event holds may answer. */
const UNKNOWN_ELEMENT: readonly unknown[] = ['MalformedXML', 'NotImplemented'];

function lockHeaders(lock: VersionLock, nowMs: number): Readonly<Record<string, string>> {
  const { retention } = lock;
  const headers: Record<string, string> = {};
  const hold = holdOf(lock);
  if (hold !== undefined) headers['x-amz-object-lock-legal-hold'] = hold;
  // S3 refuses a retention that has ended.
  if (retention !== undefined && retainUntilMs(retention, nowMs) > nowMs) {
    headers['x-amz-object-lock-mode'] = retention.mode;
    headers['x-amz-object-lock-retain-until-date'] = new Date(
      retainUntilMs(retention, nowMs),
    ).toISOString();
    Object.assign(headers, eventHoldHeaders(activeEventHold(retention)));
  }
  return headers;
}

/**
 * The legal hold of a copy. O-34: it also stands in for an event hold, because a store may ignore
 * that without a word, and the date of the copy would then pass while its source is on hold.
 */
function holdOf(lock: VersionLock): 'ON' | 'OFF' | undefined {
  if (isHeld(lock) || activeEventHold(lock.retention) !== undefined) return 'ON';
  return lock.legalHold === undefined ? undefined : 'OFF';
}

/** After the release of an event hold, the legal hold stays until the copy has its new date. */
function endsStandIn(lock: VersionLock): boolean {
  return lock.retention?.eventHold?.isOn === false && !isHeld(lock);
}

function legalHoldOf(status: 'ON' | 'OFF'): string {
  return `<LegalHold><Status>${status}</Status></LegalHold>`;
}

/**
 * It always has a date, so that a store without event holds protects the copy for one period at
 * least.
 */
function retentionOf(retention: Retention, nowMs: number): string {
  const { mode, eventHold: hold } = retention;
  const date = new Date(retainUntilMs(retention, nowMs)).toISOString();
  const parts = [`<Mode>${mode}</Mode><RetainUntilDate>${date}</RetainUntilDate>`];
  if (hold !== undefined) parts.push(`<EventHold>${hold.isOn ? 'ON' : 'OFF'}</EventHold>`);
  if (hold?.isOn === true)
    parts.push(`<EventHoldDuration><${hold.unit}>${hold.count}</${hold.unit}></EventHoldDuration>`);
  return `<Retention>${parts.join('')}</Retention>`;
}

function* attributeDocuments(
  head: VersionHead,
): Generator<readonly [operation: SentOperation, subresource: string, text: string]> {
  const hold = holdOf(head);
  if (hold !== undefined && !endsStandIn(head))
    yield ['PutObjectLegalHold', 'legal-hold', legalHoldOf(hold)];
  yield ['PutObjectTagging', 'tagging', taggingOf(head.tags)];
}

/** The id `null` can pass to another version. */
function sourceOf({ versionId, sequence }: VersionHead): string {
  return versionId === 'null' ? `null-${String(sequence)}` : versionId;
}

function taggingOf(tags: VersionHead['tags']): string {
  const set = Object.entries(tags).map(
    ([key, value]) => `<Tag><Key>${escaped(key)}</Key><Value>${escaped(value)}</Value></Tag>`,
  );
  return `<Tagging><TagSet>${set.join('')}</TagSet></Tagging>`;
}

function escaped(text: string): string {
  return text.replace(/[<>&\r\n]/g, (letter) => `&#${String(letter.charCodeAt(0))};`);
}

function unversioned(): DestinationError {
  return new DestinationError('bucket', 'DstBucketUnversioned');
}
