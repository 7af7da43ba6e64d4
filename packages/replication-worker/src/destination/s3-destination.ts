import { createHash } from 'node:crypto';

import { isHeld } from '@azimuth/bucket-rules';
import type { Clock } from '@azimuth/common';
import { usesKms } from '@azimuth/proto';
import type { VersionHead, VersionLock } from '@azimuth/proto';
import { encodeValue } from '@azimuth/s3-client';

import { textOf, unquoted } from './copied-parts';
import { DestinationError } from './destination';
import type { Destination, VersionContent } from './destination';
import type { SentOperation } from './destination-failure';
import { digestHeaders } from './digest-headers';
import { MultipartCopy } from './multipart-copy';
import { RemoteBucket, requireDone } from './remote-bucket';
import type { DestinationPlace } from './remote-bucket';

/** Metadata of a copy that names its source, because the copy gets an id of its own. */
const SOURCE_HEADER = 'x-amz-meta-azimuth-version-id';
/** Above this size, it is worth asking whether an earlier attempt has copied the version. */
const LARGE_BYTES_MIN = 64 * 1024 ** 2;

/**
 * A bucket of any other S3 store. The S3 API does not let a client choose the id, the time, the
 * owner or the place of a version. So copies get their own, in the order in which they arrive, and
 * a small version that is sent twice is there twice. ACLs are not copied, because the accounts are
 * others. Bytes, ETag, part boundaries, metadata and tags are the same.
 */
export class S3Destination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #clock: Clock;

  constructor(place: DestinationPlace, clock: Clock) {
    this.#bucket = new RemoteBucket(place, clock);
    this.#clock = clock;
  }

  async putVersion(head: VersionHead, content: VersionContent, signal: AbortSignal): Promise<void> {
    const { key, sizeBytes, partsCount } = head;
    const isLarge = sizeBytes >= LARGE_BYTES_MIN;
    if (isLarge && (await this.#findCopy(head, signal)) !== null) return;
    const headers = {
      ...this.#bucket.encryptionHeaders(content),
      ...attributeHeaders(head),
      ...lockHeaders(head, this.#clock.wallMs()),
    };
    if (partsCount > 0) {
      const version = { head, content, headers, partBytes: sizeBytes, isContinued: false };
      await new MultipartCopy(this.#bucket, version, signal).run();
      return;
    }
    const body = { sizeBytes, source: content.read(0, sizeBytes, signal) };
    const call = {
      method: 'PUT',
      key,
      headers: { ...headers, ...digestHeaders(head, content) },
      body,
    } as const;
    const answer = await this.#bucket.request('PutObject', call, signal);
    if (answer.headers['x-amz-version-id'] === undefined) throw unversioned();
  }

  async putMarker({ key }: VersionHead, signal: AbortSignal): Promise<void> {
    await this.#bucket.request('DeleteObject', { method: 'DELETE', key }, signal);
  }

  /** Copies the tags and the lock. */
  async putAttributes(head: VersionHead, signal: AbortSignal): Promise<boolean> {
    const versionId = await this.#findCopy(head, signal);
    if (versionId === null) return false;
    for (const [operation, subresource, body] of attributeDocuments(head, this.#clock.wallMs())) {
      const headers = { 'content-md5': createHash('md5').update(body).digest('base64') };
      const query = `${subresource}=&versionId=${encodeValue(versionId)}`;
      const call = { method: 'PUT', key: head.key, query, headers, body } as const;
      const answer = await this.#bucket.ask(call, signal);
      if (answer.code === 'NoSuchVersion') return false;
      // O-25: the copy keeps a retention that is longer than ours.
      if (answer.code !== 'ObjectLocked') requireDone(operation, answer);
    }
    return true;
  }

  async check(signal: AbortSignal): Promise<void> {
    const call = { method: 'GET', key: null, query: 'versioning=' } as const;
    const { body } = await this.#bucket.request('GetBucketVersioning', call, signal);
    if (textOf(body.toString(), 'Status') !== 'Enabled') throw unversioned();
  }

  close(): void {
    this.#bucket.close();
  }

  /** Returns the id that the copy of this version has; null when it is not there. */
  async #findCopy(head: VersionHead, signal: AbortSignal): Promise<string | null> {
    const { key, etag } = head;
    // The versions of a key come before those of longer keys, and the newest one comes first.
    const query = `encoding-type=url&prefix=${encodeValue(key)}&versions=`;
    const call = { method: 'GET', key: null, query } as const;
    const { body } = await this.#bucket.request('ListObjectVersions', call, signal);
    for (const [, version = ''] of body.toString().matchAll(/<Version>(.*?)<\/Version>/gs)) {
      const isSame = decodedKey(textOf(version, 'Key')) === key;
      // With a KMS key, each store makes its own ETag (E-5).
      const mayBeCopy =
        usesKms(head.encryption?.mode) || unquoted(textOf(version, 'ETag')) === etag;
      if (!isSame || !mayBeCopy) continue;
      const versionId = textOf(version, 'VersionId');
      if (await this.#isCopy(versionId, head, signal)) return versionId;
    }
    return null;
  }

  /** Two versions of a key can have the same bytes. */
  async #isCopy(versionId: string, head: VersionHead, signal: AbortSignal): Promise<boolean> {
    const query = `versionId=${encodeValue(versionId)}`;
    const { headers } = await this.#bucket.ask({ method: 'HEAD', key: head.key, query }, signal);
    return headers[SOURCE_HEADER] === sourceOf(head);
  }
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
    ...(Object.keys(tags).length === 0
      ? {}
      : { 'x-amz-tagging': new URLSearchParams(tags).toString() }),
    ...(storageClass === 'STANDARD' ? {} : { 'x-amz-storage-class': storageClass }),
    [SOURCE_HEADER]: sourceOf(head),
  };
}

/** The lock in the words of S3, which refuses a retention that has ended. */
function lockTexts(lock: VersionLock, nowMs: number) {
  const { retention, legalHold } = lock;
  const isRetained = retention !== undefined && retention.untilMs > nowMs;
  return {
    retention: isRetained
      ? { mode: retention.mode, date: new Date(retention.untilMs).toISOString() }
      : undefined,
    hold: legalHold && (isHeld(lock) ? 'ON' : 'OFF'),
  };
}

function lockHeaders(lock: VersionLock, nowMs: number): Readonly<Record<string, string>> {
  const { retention, hold } = lockTexts(lock, nowMs);
  const headers: Record<string, string> = {};
  if (hold !== undefined) headers['x-amz-object-lock-legal-hold'] = hold;
  if (retention !== undefined) {
    headers['x-amz-object-lock-mode'] = retention.mode;
    headers['x-amz-object-lock-retain-until-date'] = retention.date;
  }
  return headers;
}

function* attributeDocuments(
  head: VersionHead,
  nowMs: number,
): Generator<readonly [operation: SentOperation, subresource: string, body: Buffer]> {
  const { retention, hold } = lockTexts(head, nowMs);
  yield ['PutObjectTagging', 'tagging', taggingOf(head.tags)];
  if (hold !== undefined) {
    yield [
      'PutObjectLegalHold',
      'legal-hold',
      Buffer.from(`<LegalHold><Status>${hold}</Status></LegalHold>`),
    ];
  }
  if (retention !== undefined) {
    const content = `<Mode>${retention.mode}</Mode><RetainUntilDate>${retention.date}</RetainUntilDate>`;
    yield ['PutObjectRetention', 'retention', Buffer.from(`<Retention>${content}</Retention>`)];
  }
}

/** The id `null` can pass to another version. */
function sourceOf({ versionId, sequence }: VersionHead): string {
  return versionId === 'null' ? `null-${String(sequence)}` : versionId;
}

function taggingOf(tags: VersionHead['tags']): Buffer {
  const set = Object.entries(tags).map(
    ([key, value]) => `<Tag><Key>${escaped(key)}</Key><Value>${escaped(value)}</Value></Tag>`,
  );
  return Buffer.from(`<Tagging><TagSet>${set.join('')}</TagSet></Tagging>`);
}

function escaped(text: string): string {
  return text.replace(/[<>&\r\n]/g, (letter) => `&#${String(letter.charCodeAt(0))};`);
}

function decodedKey(text: string): string {
  return decodeURIComponent(text.replaceAll('+', ' '));
}

function unversioned(): DestinationError {
  return new DestinationError('bucket', 'DstBucketUnversioned');
}
