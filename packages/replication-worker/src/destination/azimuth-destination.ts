import { hasLock } from '@azimuth/bucket-rules';
import type { Clock } from '@azimuth/common';
import {
  encodeReplicaHeader,
  ETAG_KEY_HEADER,
  plainAttributes,
  REPLICA_HEADER,
} from '@azimuth/proto';
import type { SentHead, VersionHead } from '@azimuth/proto';

import type { Destination, VersionContent } from './destination';
import { digestHeaders } from './digest-headers';
import { MultipartCopy } from './multipart-copy';
import { RemoteBucket, requireDone } from './remote-bucket';
import type { DestinationPlace } from './remote-bucket';

const DEFAULT_SIZES = {
  /** From this size on, a copy that was cut off should not begin again. */
  inPartsBytesMin: 64 * 1024 ** 2,
  /** Five gigabytes are 320 parts. Parts of another size, from another release, are sent again. */
  partBytes: 16 * 1024 ** 2,
};
/** Nothing is ever stored under this key. */
const CHECKED_KEY = '.azimuth-replication-check';
const MD5_OF_OTHER_BYTES = Buffer.alloc(16).toString('base64');

/**
 * A bucket of another Azimuth region. A copy has the id, times, place, attributes, ETag and part
 * boundaries of its source. The worker does not hash the bytes: the digests that are stored with a
 * version go along, and the other region checks them.
 */
export class AzimuthDestination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #region: string;
  readonly #sizes: typeof DEFAULT_SIZES;
  /** True after a version with a lock was sent. `check` then asks for Object Lock too. */
  #needsLock = false;

  constructor(place: DestinationPlace, clock: Clock, sizes = DEFAULT_SIZES) {
    this.#sizes = sizes;
    this.#bucket = new RemoteBucket(place, clock);
    this.#region = place.region;
  }

  async putVersion(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<void> {
    const { key, sizeBytes, partsCount } = head;
    if (partsCount > 0 || sizeBytes >= this.#sizes.inPartsBytesMin) {
      await this.#putInParts(head, content, signal);
      return;
    }
    const headers = {
      ...digestHeaders(head, content),
      ...this.#encryptionHeaders(content),
      ...this.#replicaHeader(head),
    };
    const body = { sizeBytes, source: content.read(0, sizeBytes, signal) };
    await this.#bucket.request('PutObject', { method: 'PUT', key, headers, body }, signal);
  }

  /** Looks for the version first, because a second copy would cost much. */
  async #putInParts(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<void> {
    if (await this.putAttributes(head, signal)) return;
    const headers = {
      ...this.#encryptionHeaders(content),
      [REPLICA_HEADER]: encodeReplicaHeader(head, this.#region, true),
    };
    const { partBytes } = this.#sizes;
    const version = { head, content, headers, partBytes, isContinued: true };
    await new MultipartCopy(this.#bucket, version, signal).run();
    // An upload from an earlier attempt has the tags of that time.
    if (head.changed !== undefined) await this.putAttributes(head, signal);
  }

  async putMarker(head: SentHead, signal: AbortSignal): Promise<void> {
    const call = { method: 'DELETE', key: head.key, headers: this.#replicaHeader(head) } as const;
    await this.#bucket.request('DeleteObject', call, signal);
  }

  async putAttributes(head: SentHead, signal: AbortSignal): Promise<boolean> {
    const headers = this.#replicaHeader(head);
    const call = { method: 'PUT', key: head.key, query: 'tagging=', headers } as const;
    const answer = await this.#bucket.ask(call, signal);
    if (answer.code === 'NoSuchVersion') return false;
    requireDone('PutObjectTagging', answer);
    return true;
  }

  /**
   * Sends a PUT whose body does not match its MD5, so that everything but the write is tried. A
   * condition that is never true would need more permissions than copies do.
   */
  async check(signal: AbortSignal): Promise<void> {
    const replica = { versionId: 'null', sequence: 0, lastModifiedMs: 0 };
    const legalHold = this.#needsLock ? {} : undefined;
    const head = { ...plainAttributes(''), ...replica, legalHold } as VersionHead;
    const headers = { ...this.#replicaHeader(head), 'content-md5': MD5_OF_OTHER_BYTES };
    const answer = await this.#bucket.ask({ method: 'PUT', key: CHECKED_KEY, headers }, signal);
    if (answer.code !== 'BadDigest') requireDone('PutObject', answer);
  }

  close(): void {
    this.#bucket.close();
  }

  #encryptionHeaders(content: VersionContent): Readonly<Record<string, string>> {
    const etagKey = content.kms?.dataKey.etagKey;
    return {
      ...this.#bucket.encryptionHeaders(content),
      ...(etagKey && { [ETAG_KEY_HEADER]: etagKey.toString('base64') }),
    };
  }

  #replicaHeader(head: SentHead): Readonly<Record<string, string>> {
    this.#needsLock ||= hasLock(head);
    return { [REPLICA_HEADER]: encodeReplicaHeader(head, this.#region) };
  }
}
