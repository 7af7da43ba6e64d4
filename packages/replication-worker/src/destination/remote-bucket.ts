import { StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { TAKES_REPLICAS_HEADER, WRAPPED_KEY_HEADER } from '@azimuth/records';
import { encodeKey, S3Session } from '@azimuth/s3-protocol';
import type { ReplicationTarget, S3ClientResponse, S3Call } from '@azimuth/s3-protocol';

import { SSE_C_HEADERS } from './ciphertext-request';
import { DestinationError } from './destination';
import type { VersionContent } from './destination';
import { failureOfResponse, failureOfTransfer } from './destination-failure';
import type { SentOperation } from './destination-failure';

export interface DestinationAddress {
  readonly bucket: string;
  readonly target: ReplicationTarget;
  /** The decrypted `target.sealedSecretKey`. */
  readonly secretKey: string;
  readonly region: string;
}

export interface RemoteCall extends Pick<S3Call, 'query' | 'headers' | 'body'> {
  readonly method: S3Call['method'];
  /** The object key; null for a bucket-level request. */
  readonly key: string | null;
}

export interface RemoteResponse extends S3ClientResponse {
  /** The error code; null for a success. */
  readonly code: string | null;
}

/** Maximum connections per destination. A high-latency link needs many concurrent requests. */
const SOCKETS_MAX = 256;
const IDLE_TIMEOUT_MS = 30_000;

export const VERSIONING: RemoteCall = { method: 'GET', key: null, query: 'versioning=' };

/** An S3 client for one destination bucket. */
export class RemoteBucket {
  readonly #path: string;
  readonly #url: URL;
  readonly #session: S3Session;
  readonly #mustBeAzimuth: boolean;
  /** True when the last response came from an Azimuth region. */
  #isAzimuth = false;

  constructor({ bucket, target, secretKey }: DestinationAddress, context: NetworkContext) {
    const { endpoint: url, region, accessKey } = target;
    this.#path = `/${bucket}`;
    this.#url = new URL(url);
    this.#mustBeAzimuth = target.kind === 'azimuth';
    const limits = { idleTimeoutMs: IDLE_TIMEOUT_MS, socketsMax: SOCKETS_MAX };
    this.#session = new S3Session({ url, region, accessKey, secretKey }, context, limits);
  }

  /** Returns even error responses. Throws if none arrives, or an `azimuth` target is not one. */
  async tryRequest(call: RemoteCall, signal: AbortSignal): Promise<RemoteResponse> {
    if (!this.#mustBeAzimuth) return this.#send(call, signal);
    // Probe with a read first, so that nothing is written to a store that is not Azimuth.
    if (!this.#isAzimuth) await this.#requireAzimuth(signal);
    const response = await this.#send(call, signal);
    this.#isAzimuth = TAKES_REPLICAS_HEADER in response.headers;
    if (this.#isAzimuth) return response;
    if (response.code === null) throw notAzimuth();
    // An error without Azimuth's header is from a proxy. Throw if Azimuth is not up behind it.
    await this.#requireAzimuth(signal);
    return response;
  }

  async #requireAzimuth(signal: AbortSignal): Promise<void> {
    const probe = await this.#send(VERSIONING, signal);
    // A proxy's 5xx or 429 lacks our header too, but means an outage, not another S3 product.
    if (probe.status >= 500 || probe.status === 429) requireDone('GetBucketVersioning', probe);
    if (!(TAKES_REPLICAS_HEADER in probe.headers)) throw notAzimuth();
  }

  async #send({ key, ...call }: RemoteCall, signal: AbortSignal): Promise<RemoteResponse> {
    const path = key === null ? this.#path : `${this.#path}/${encodeKey(key)}`;
    try {
      const response = await this.#session.send({ ...call, path }, signal);
      return { ...response, code: codeOf(response) };
    } catch (error) {
      throw error instanceof StoreError ? failureOfTransfer(error) : error;
    }
  }

  /** Sends a request. @throws DestinationError on an error response, or without a response */
  async request(
    operation: SentOperation,
    call: RemoteCall,
    signal: AbortSignal,
  ): Promise<RemoteResponse> {
    return requireDone(operation, await this.tryRequest(call, signal));
  }

  /**
   * Returns the headers that encrypt the copy of this content.
   *
   * @throws DestinationError for SSE-KMS or SSE-C content without HTTPS. SSE-KMS data is sent
   *   decrypted, so it could be read. SSE-C data has no signed digest, so it could be altered.
   */
  encryptionHeaders({ kms, ciphertext }: VersionContent): Readonly<Record<string, string>> {
    const { protocol, hostname } = this.#url;
    const isPrivate = protocol === 'https:' || /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
    if ((kms ?? ciphertext) !== undefined && !isPrivate)
      throw new DestinationError('version', 'DstNeedsHttps');
    if (ciphertext === undefined) return kms?.headers ?? {};
    const { wrappedKey, sourceBucketId } = ciphertext;
    return {
      ...SSE_C_HEADERS,
      [WRAPPED_KEY_HEADER]: JSON.stringify({ wrappedKey, sourceBucketId }),
    };
  }

  close(): void {
    this.#session.close();
  }
}

/** Returns a successful response. @throws DestinationError for an error response */
export function requireDone(operation: SentOperation, response: RemoteResponse): RemoteResponse {
  const { status, code } = response;
  if (code !== null) throw failureOfResponse(operation, { status, code });
  return response;
}

/** Returns a response's error code, or null. S3 can send an error body after status 200. */
function codeOf({ status, body }: S3ClientResponse): string | null {
  const isDone = status >= 200 && status < 300;
  if (isDone && !body.includes('<Error>')) return null;
  const text = body.toString();
  // S3 distinguishes these cases only by the message of InvalidRequest or AccessDenied.
  if (/<Message>Bucket is missing Object ?Lock/.test(text)) return 'ObjectLockMissing';
  if (/<Message>[^<]*(?:protected by object lock|WORM protected)/.test(text)) return 'ObjectLocked';
  if (/<Message>This bucket has blocked [^<]*SSE-C/.test(text)) return 'SseCBlocked';
  return /<Code>([\w.]+)<\/Code>/.exec(text)?.[1] ?? `Status${String(status)}`;
}

function notAzimuth(): DestinationError {
  return new DestinationError('bucket', 'DstNotAzimuth');
}
