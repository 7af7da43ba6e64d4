import { horizonReason } from '@azimuth/cluster-client';
import type { Clock, NetworkContext } from '@azimuth/common';
import {
  encodeReplicaHeader,
  encryptedSize,
  ETAG_KEY_HEADER,
  isFutureDated,
  plainAttributes,
  REPLICA_HEADER,
  SEQUENCES_PER_MS,
} from '@azimuth/records';
import type { EncryptedStream, SentHead, VersionHead } from '@azimuth/records';
import { hasLock } from '@azimuth/s3-protocol';

import { ciphertextHeader, ciphertextRequest } from './ciphertext-request';
import { DestinationError } from './destination';
import type { Destination, VersionContent } from './destination';
import { digestHeaders } from './digest-headers';
import { copyInParts } from './multipart-copy';
import type { SentVersion } from './multipart-copy';
import { RemoteBucket, requireDone } from './remote-bucket';
import type { DestinationPlace, RemoteAnswer } from './remote-bucket';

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
 * version go along, and the other region checks them. A version with SSE-C travels as
 * ciphertext.
 */
export class AzimuthDestination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #clock: Clock;
  readonly #region: string;
  readonly #sizes: typeof DEFAULT_SIZES;
  /** True after a version with a lock was sent. `check` then asks for Object Lock too. */
  #needsLock = false;

  constructor(place: DestinationPlace, context: NetworkContext, sizes = DEFAULT_SIZES) {
    this.#sizes = sizes;
    this.#clock = context.clock;
    this.#bucket = new RemoteBucket(place, context);
    this.#region = place.region;
  }

  async putVersion(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<null> {
    await this.#requireHorizon(head, signal);
    const isInParts = head.partsCount > 0 || head.sizeBytes >= this.#sizes.inPartsBytesMin;
    try {
      await (isInParts
        ? this.#putInParts(head, content, signal)
        : this.#putAtOnce(head, content, signal));
      return null;
    } catch (error) {
      const isDenied = error instanceof DestinationError && error.reason.endsWith('NotPermitted');
      if (!isDenied || content.ciphertext === undefined) throw error;
      // A policy that forbids only SSE-C must not stop the copies of other versions.
      await this.check(signal);
      throw new DestinationError('version', error.reason, error);
    }
  }

  async #putAtOnce(head: SentHead, content: VersionContent, signal: AbortSignal): Promise<void> {
    const others = { ...this.#encryptionHeaders(content), ...this.#replicaHeader(head) };
    const streams = content.ciphertext?.streams;
    const sizeBytes = streams === undefined ? head.sizeBytes : encryptedSize(streams);
    const bytes = { sizeBytes, source: content.read(0, sizeBytes, signal) };
    const { headers, body } =
      streams === undefined
        ? { headers: digestHeaders(head, content), body: bytes }
        : await ciphertextRequest({ ...head, streams }, bytes);
    const call = {
      method: 'PUT',
      key: head.key,
      headers: { ...headers, ...others },
      body,
    } as const;
    await this.#bucket.request('PutObject', call, signal);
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
    const streams = head.partsCount === 0 ? content.ciphertext?.streams : undefined;
    const sent = streams === undefined ? version : inSlices(version, streams);
    await copyInParts(this.#bucket, sent, signal);
    // An upload from an earlier attempt has the tags of that time.
    if (head.changed !== undefined) await this.putAttributes(head, signal);
  }

  async putMarker(head: SentHead, signal: AbortSignal): Promise<void> {
    await this.#requireHorizon(head, signal);
    const call = { method: 'DELETE', key: head.key, headers: this.#replicaHeader(head) } as const;
    await this.#bucket.request('DeleteObject', call, signal);
  }

  async putAttributes(head: SentHead, signal: AbortSignal): Promise<boolean> {
    await this.#requireHorizon(head, signal);
    const headers = this.#replicaHeader(head);
    const call = { method: 'PUT', key: head.key, query: 'tagging=', headers } as const;
    const answer = await this.#bucket.ask(call, signal);
    if (answer.code === 'NoSuchVersion') return false;
    requireDone('PutObjectTagging', answer);
    return true;
  }

  async check(signal: AbortSignal): Promise<void> {
    const answer = await this.#probe(this.#needsLock ? { legalHold: {} } : {}, signal);
    if (answer.code !== 'BadDigest') requireDone('PutObject', answer);
  }

  /** Probes with a time of change, because every release checks that before the body. */
  async acceptsTime(timeMs: number, signal: AbortSignal): Promise<boolean> {
    const answer = await this.#probe({ changed: { timeMs, region: this.#region } }, signal);
    if (answer.code === 'InvalidArgument') return false;
    // A policy may deny the key of the probe, and still allow the copy.
    if (answer.code !== 'BadDigest' && answer.code !== 'AccessDenied')
      requireDone('PutObject', answer);
    return true;
  }

  /** Probes before a future-dated copy, because the refusal of the copy would not name its cause. */
  async #requireHorizon(head: SentHead, signal: AbortSignal): Promise<void> {
    const timeMs = Math.max(
      Math.floor(head.sequence / SEQUENCES_PER_MS),
      head.lastModifiedMs,
      head.changed?.timeMs ?? 0,
      head.retention?.eventHold?.changedMs ?? 0,
    );
    if (isFutureDated(timeMs, this.#clock.wallMs()) && !(await this.acceptsTime(timeMs, signal)))
      throw new DestinationError('version', horizonReason(timeMs));
  }

  /**
   * Sends a PUT whose body does not match its MD5, so that everything but the write is tried. A
   * condition that is never true would need more permissions than copies do.
   */
  #probe(
    attributes: Pick<VersionHead, 'legalHold' | 'changed'>,
    signal: AbortSignal,
  ): Promise<RemoteAnswer> {
    const replica = { versionId: 'null', sequence: 0, lastModifiedMs: 0 };
    const head = { ...plainAttributes(''), ...replica, ...attributes } as VersionHead;
    const headers = { ...this.#replicaHeader(head), 'content-md5': MD5_OF_OTHER_BYTES };
    return this.#bucket.ask({ method: 'PUT', key: CHECKED_KEY, headers }, signal);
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

/** The upload describes the ciphertext of a version without parts, and its parts are mere bytes. */
function inSlices(version: SentVersion, streams: readonly EncryptedStream[]): SentVersion {
  const { head, headers } = version;
  return {
    ...version,
    head: { ...head, sizeBytes: encryptedSize(streams), checksum: null },
    headers: { ...headers, ...ciphertextHeader({ ...head, streams }) },
  };
}
