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
import type { DestinationAddress, RemoteResponse } from './remote-bucket';

const DEFAULT_SIZES = {
  /** Versions from this size on use a multipart upload, so that an interrupted copy can resume. */
  inPartsBytesMin: 64 * 1024 ** 2,
  partBytes: 16 * 1024 ** 2,
};
/** The object key of probe requests. Nothing is ever stored under it. */
const CHECKED_KEY = '.azimuth-replication-check';
const MD5_OF_OTHER_BYTES = Buffer.alloc(16).toString('base64');

/**
 * A destination bucket in another Azimuth region. A copy keeps its source's id, timestamps, version
 * order, attributes, ETag and part boundaries. The version's stored digests are sent along, and the
 * other region verifies them. SSE-C versions are sent as ciphertext.
 */
export class AzimuthDestination implements Destination {
  readonly #bucket: RemoteBucket;
  readonly #clock: Clock;
  readonly #region: string;
  readonly #sizes: typeof DEFAULT_SIZES;
  /** True once a locked version was sent. Health checks then require Object Lock support. */
  #needsLock = false;

  constructor(address: DestinationAddress, context: NetworkContext, sizes = DEFAULT_SIZES) {
    this.#sizes = sizes;
    this.#clock = context.clock;
    this.#bucket = new RemoteBucket(address, context);
    this.#region = address.region;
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
      // A policy may deny only SSE-C. If the destination otherwise works, fail just this version.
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

  /** Copies a version by multipart upload, unless the destination already has it. */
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
    // If the tags were ever changed, resend them: a resumed upload has those of its first try.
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
    const response = await this.#bucket.tryRequest(call, signal);
    if (response.code === 'NoSuchVersion') return false;
    requireDone('PutObjectTagging', response);
    return true;
  }

  async check(signal: AbortSignal): Promise<void> {
    const response = await this.#probe(this.#needsLock ? { legalHold: {} } : {}, signal);
    if (response.code !== 'BadDigest') requireDone('PutObject', response);
  }

  /**
   * Tests whether the destination accepts versions dated `timeMs`, with a PUT whose wrong digest
   * keeps it from being stored. Every Azimuth release checks the time before the digest.
   */
  async acceptsTime(timeMs: number, signal: AbortSignal): Promise<boolean> {
    const response = await this.#probe({ changed: { timeMs, region: this.#region } }, signal);
    if (response.code === 'InvalidArgument') return false;
    // BadDigest is the expected response, as this test PUT has a wrong digest on purpose. Tolerate
    // AccessDenied too: a policy may deny the test's dummy key but allow real keys.
    if (response.code !== 'BadDigest' && response.code !== 'AccessDenied')
      requireDone('PutObject', response);
    return true;
  }

  /**
   * Throws if the version's timestamps are too far ahead of the destination's clock. This is probed
   * in advance, because a rejected PUT would not state the reason.
   */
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
   * A dry-run PUT with a wrong Content-MD5: BadDigest means that all else was valid. A PUT with an
   * always-false precondition would need more permissions than real copies do.
   */
  #probe(
    attributes: Pick<VersionHead, 'legalHold' | 'changed'>,
    signal: AbortSignal,
  ): Promise<RemoteResponse> {
    const replica = { versionId: 'null', sequence: 0, lastModifiedMs: 0 };
    const head = { ...plainAttributes(''), ...replica, ...attributes } as VersionHead;
    const headers = { ...this.#replicaHeader(head), 'content-md5': MD5_OF_OTHER_BYTES };
    return this.#bucket.tryRequest({ method: 'PUT', key: CHECKED_KEY, headers }, signal);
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

/** Prepares a single-part SSE-C version so that its ciphertext can be sent in several parts. */
function inSlices(version: SentVersion, streams: readonly EncryptedStream[]): SentVersion {
  const { head, headers } = version;
  return {
    ...version,
    head: { ...head, sizeBytes: encryptedSize(streams), checksum: null },
    headers: { ...headers, ...ciphertextHeader({ ...head, streams }) },
  };
}
