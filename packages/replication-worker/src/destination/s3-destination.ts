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
import type { DestinationAddress, RemoteResponse } from './remote-bucket';

/** User metadata header with the source's version id, as the destination assigns its own ids. */
const SOURCE_HEADER = 'x-amz-meta-azimuth-version-id';
const METADATA_BYTES_MAX = 2_048;
/** The user metadata key that makes MinIO unpack an uploaded archive instead of storing it. */
const EXTRACT_METADATA = 'snowball-auto-extract';
/** MinIO's suffix for folder objects: it stores the key `a/` as `a__XLDIR__`. */
const FOLDER_SUFFIX = '__XLDIR__';
/** Matches object keys that file path normalisation would change. */
const UNCLEAN_PATH = /^\/|\/\/|\\|(^|\/)\.\.?(\/|$)/;
const PAGE_VERSIONS = 1_000;
/** Maximum destination versions inspected to find one written by a PUT whose response was lost. */
const UNKNOWN_COPIES_MAX = 8;

/** A replicated version in the destination bucket. `signal` cancels requests for it. */
interface Copy {
  readonly key: string;
  readonly versionId: string;
  readonly signal: AbortSignal;
}

/**
 * A destination bucket in a generic S3 store. The S3 API does not let a client choose a version's
 * id, time, owner or order. So copies are ordered by arrival, and a version sent twice exists
 * twice. A version's replication state records its copies' ids. ACLs are not copied, because the
 * accounts differ. Bytes, ETag, part boundaries, metadata and tags are preserved.
 */
export class S3Destination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #name: string;
  readonly #clock: Clock;

  constructor(address: DestinationAddress, context: NetworkContext) {
    this.#bucket = new RemoteBucket(address, context);
    this.#name = address.bucket;
    this.#clock = context.clock;
  }

  async putVersion(
    head: VersionHead,
    content: VersionContent,
    signal: AbortSignal,
  ): Promise<string> {
    // Reject SSE-C: a plain S3 destination needs the customer's key, which we do not have.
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
    // Check that the destination is versioned, or the DELETE would destroy an object.
    await this.check(signal);
    await this.#requireOwnName(key, signal);
    await this.#bucket.request('DeleteObject', { method: 'DELETE', key }, signal);
  }

  /**
   * Applies a version's tags and Object Lock to all its copies at the destination, including those
   * whose PUT response was lost. Returns true only if a copy exists whose version id we recorded,
   * because replication is later verified by those ids.
   */
  async putAttributes(head: VersionHead, signal: AbortSignal): Promise<boolean> {
    const { key, retention } = head;
    const { known, unknown } = await this.#findCopies(head, signal);
    const versionIds = new Set([...known, ...unknown]);
    for (const versionId of versionIds) {
      const copy = { key, versionId, signal };
      for (const [operation, subresource, text] of attributeDocuments(head)) {
        const response = await this.#putDocument(copy, subresource, text);
        if (response.code === 'NoSuchVersion') versionIds.delete(versionId);
        else requireDone(operation, response);
      }
    }
    // Set retention last, so that its rejection cannot keep a legal hold from being copied.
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
   * Throws if the store normalises `key`, say `/a` to `a`, which would overwrite another key's copy
   * . Probes with CreateMultipartUpload, which changes no object and echoes the stored key.
   */
  async #requireOwnName(key: string, signal: AbortSignal, headers = {}): Promise<void> {
    const refusal = (): Error => new DestinationError('version', 'DstCannotTakeKey');
    if (key.endsWith(FOLDER_SUFFIX)) throw refusal();
    if (!UNCLEAN_PATH.test(key)) return;
    // Replace characters that XML escapes, so that the key in the response can be compared as is.
    // Append `_` to a key of only slashes, which could address the bucket itself.
    const probed = key.replace(/[\p{Cc}\ufffe\uffff&<>"']/gu, '_').replace(/^\/*$/, '$&_');
    const call = { method: 'POST', key: probed, query: 'uploads=', headers } as const;
    const { body } = await this.#bucket
      .request('CreateMultipartUpload', call, signal)
      .catch(async (error: unknown) => {
        if (!(error instanceof DestinationError) || error.scope === 'temporary') throw error;
        // `check` throws if the whole bucket is unusable. Otherwise only this key is at fault.
        await this.check(signal);
        throw refusal();
      });
    const text = body.toString();
    const query = `uploadId=${encodeValue(textOf(text, 'UploadId'))}`;
    await this.#bucket.tryRequest({ method: 'DELETE', key: probed, query }, signal);
    if (textOf(text, 'Key') !== probed) throw refusal();
  }

  /**
   * Extends a copy's Object Lock retention to at least the date and mode of `retention` (O-25).
   *
   * @throws DestinationError when the copy stays less protected than its source
   */
  async #putRetention(copy: Copy, retention: Retention): Promise<void> {
    const nowMs = this.#clock.wallMs();
    // S3 rejects a retention date in the past, so only release the copy's event hold, if any.
    if (retainUntilMs(retention, nowMs) <= nowMs) return this.#releaseLate(copy, retention);
    let response = await this.#putDocument(copy, 'retention', retentionOf(retention, nowMs));
    if (retention.eventHold !== undefined && UNKNOWN_ELEMENT.includes(response.code)) {
      return this.#putRetention(copy, {
        mode: retention.mode,
        untilMs: retainUntilMs(retention, nowMs),
      });
    }
    if (isRefusal(response)) {
      const present = await this.#getRetention(copy);
      const isUnreleased = activeEventHold(present) && retention.eventHold?.isOn === false;
      if (isUnreleased !== true && coversRetention(present, retention)) return;
      const merged =
        mergeLocks({ retention: present }, { retention }, nowMs).retention ?? retention;
      // S3 changes the mode only with this header. `merged` is never weaker than the copy's lock.
      const bypass = { 'x-amz-bypass-governance-retention': 'true' };
      if (present !== undefined) {
        response = await this.#putDocument(copy, 'retention', retentionOf(merged, nowMs), bypass);
      }
    }
    if (isRefusal(response)) throw new DestinationError('version', 'DstPutRetentionNotPermitted');
    if (response.code === 'NoSuchVersion') throw new DestinationError('temporary', response.code);
    requireDone('PutObjectRetention', response);
  }

  /**
   * Turns off a copy's event hold (an open-ended Object Lock) after the source's retention has
   * ended. Sends no RetainUntilDate, because S3 rejects one in the past.
   */
  async #releaseLate(copy: Copy, { eventHold }: Retention): Promise<void> {
    if (eventHold === undefined || activeEventHold(await this.#getRetention(copy)) === undefined)
      return;
    const release = '<Retention><EventHold>OFF</EventHold></Retention>';
    requireDone('PutObjectRetention', await this.#putDocument(copy, 'retention', release));
  }

  /** Reads a copy's retention. Undefined when it has none, or the store denies the read. */
  async #getRetention({ key, versionId, signal }: Copy): Promise<Retention | undefined> {
    const query = `retention=&versionId=${encodeValue(versionId)}`;
    const response = await this.#bucket.tryRequest({ method: 'GET', key, query }, signal);
    if (isRefusal(response) || response.status === 404) return undefined;
    const text = requireDone('GetObject', response).body.toString();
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
  ): Promise<RemoteResponse> {
    const body = Buffer.from(text);
    const headers = { ...more, 'content-md5': createHash('md5').update(body).digest('base64') };
    const query = `${subresource}=&versionId=${encodeValue(versionId)}`;
    return this.#bucket.tryRequest({ method: 'PUT', key, query, headers, body }, signal);
  }

  /** Returns a copy's version id. MinIO gives `null` for keys ending in `/`, even if versioned. */
  async #idIn({ headers }: RemoteResponse, signal: AbortSignal): Promise<string> {
    const versionId = headers['x-amz-version-id'] ?? 'null';
    if (versionId === 'null') await this.check(signal);
    if (!isName(versionId)) throw unversioned();
    return versionId;
  }

  /** The destination's ids for a version's copies, except the id "null", which S3 reuses. */
  #idsOf({ replication }: VersionHead): readonly string[] {
    return (lookUp(replication, this.#name)?.copyIds ?? []).filter((id) => id !== 'null');
  }

  /**
   * Finds the destination's version ids of a version's copies, in a bounded number of requests. We
   * recorded the `known` ones. Only a listing finds `unknown` ones: their PUT response was lost.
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

  /** Lists up to `limit` newest versions of a key. A prefix listing returns the exact key first. */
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

  /** Returns the version among `heads` from which the listed remote version was copied, if any. */
  async #sourceAmong(
    heads: readonly VersionHead[],
    { key, versionId, isDeleteMarker, sizeBytes, etag }: ListedVersion,
    signal: AbortSignal,
  ): Promise<VersionHead | undefined> {
    const alike = heads.filter((head) => !head.isDeleteMarker && head.sizeBytes === sizeBytes);
    if (isDeleteMarker || alike.length === 0) return undefined;
    const headers = await this.#headersOf({ key, versionId, signal });
    const head = alike.find((each) => sourceOf(each) === headers?.[SOURCE_HEADER]);
    // Compare ETags too, as a client could write other bytes with the same metadata. Skip that for
    // SSE-KMS (`hasOwnEtag`), where each store gives the same bytes a different ETag (E-5).
    const hasOwnEtag =
      usesKms(head?.encryption?.mode) ||
      String(headers?.['x-amz-server-side-encryption']).startsWith('aws:kms');
    return hasOwnEtag || (head?.computedEtag ?? head?.etag) === etag ? head : undefined;
  }

  async #headersOf({ key, versionId, signal }: Copy): Promise<RemoteResponse['headers'] | null> {
    const query = `versionId=${encodeValue(versionId)}`;
    const response = await this.#bucket.tryRequest({ method: 'HEAD', key, query }, signal);
    // 404: the copy was deleted. 400: its version id is from another store, or it uses SSE-C.
    if (response.status === 404 || response.status === 400) return null;
    return requireDone('GetObject', response).headers;
  }
}

function isRefusal({ status, code }: RemoteResponse): boolean {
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
    // Use percent encoding, because Ceph RGW does not decode `+` as a space.
    ...(Object.keys(tags).length > 0 && { 'x-amz-tagging': encodeQuery(tags) }),
    ...(storageClass === 'STANDARD' ? {} : { 'x-amz-storage-class': storageClass }),
    ...(fitsSourceHeader(head) && { [SOURCE_HEADER]: sourceOf(head) }),
  };
}

/**
 * True if adding the source's version id (`SOURCE_HEADER`) keeps a copy's user metadata within the
 * size limit. Some stores count each name's `x-amz-meta-` prefix, so we do too.
 */
function fitsSourceHeader(head: VersionHead): boolean {
  const texts = Object.entries(head.userMetadata).map(
    ([name, value]) => `x-amz-meta-${name}${value}`,
  );
  return [...texts, SOURCE_HEADER, sourceOf(head)].join('').length <= METADATA_BYTES_MAX;
}

/** Error codes with which an S3 store may reject an XML element that it does not support. */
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
 * Returns the legal hold status for a copy. An event hold, which extends retention until released,
 * is also sent as a legal hold: a store may silently ignore it and let the lock expire (O-34).
 */
function holdOf(lock: VersionLock): 'ON' | 'OFF' | undefined {
  if (isHeld(lock) || activeEventHold(lock.retention) !== undefined) return 'ON';
  return lock.legalHold === undefined ? undefined : 'OFF';
}

/**
 * True if a version's event hold (retention that lasts until released) has ended, and it has no
 * legal hold. Its replica got a legal hold as a substitute, which must now be lifted.
 */
function endsStandIn(lock: VersionLock): boolean {
  return lock.retention?.eventHold?.isOn === false && !isHeld(lock);
}

function legalHoldOf(status: 'ON' | 'OFF'): string {
  return `<LegalHold><Status>${status}</Status></LegalHold>`;
}

/**
 * Builds a PutObjectRetention body. An event hold (retention that extends until it is released) is
 * also sent as a fixed retain-until date, for stores that do not support `<EventHold>`.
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

/** A unique name for a source version: its id, with its sequence number if the id is `null`. */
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
