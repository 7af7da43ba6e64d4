import { StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { TAKES_REPLICAS_HEADER, WRAPPED_KEY_HEADER } from '@azimuth/records';
import { encodeKey, S3Session } from '@azimuth/s3-protocol';
import type { ReplicationTarget, S3Answer, S3Call } from '@azimuth/s3-protocol';

import { SSE_C_HEADERS } from './ciphertext-request';
import { DestinationError } from './destination';
import type { VersionContent } from './destination';
import { failureOfAnswer, failureOfTransfer } from './destination-failure';
import type { SentOperation } from './destination-failure';

/** Where copies go. */
export interface DestinationPlace {
  /** Name of the destination bucket. */
  readonly bucket: string;
  readonly target: ReplicationTarget;
  /** The opened `target.sealedSecretKey`. */
  readonly secretKey: string;
  /** Name of the region that sends the copies. */
  readonly region: string;
}

export interface RemoteCall extends Pick<S3Call, 'query' | 'headers' | 'body'> {
  readonly method: S3Call['method'];
  /** Null for the bucket itself. */
  readonly key: string | null;
}

export interface RemoteAnswer extends S3Answer {
  /** The error code; null for a success. */
  readonly code: string | null;
}

/** A slow link needs many requests at a time to be full. */
const SOCKETS_MAX = 256;
const SILENT_MS_MAX = 30_000;

export const VERSIONING: RemoteCall = { method: 'GET', key: null, query: 'versioning=' };

/** Sends requests about one bucket of another store. */
export class RemoteBucket {
  readonly #path: string;
  readonly #url: URL;
  readonly #session: S3Session;
  readonly #mustBeAzimuth: boolean;
  /** True when the last answer came from an Azimuth region. */
  #isAzimuth = false;

  constructor({ bucket, target, secretKey }: DestinationPlace, context: NetworkContext) {
    const { endpoint: url, region, accessKey } = target;
    this.#path = `/${bucket}`;
    this.#url = new URL(url);
    this.#mustBeAzimuth = target.kind === 'azimuth';
    const limits = { silentMsMax: SILENT_MS_MAX, socketsMax: SOCKETS_MAX };
    this.#session = new S3Session({ url, region, accessKey, secretKey }, context, limits);
  }

  /** @throws DestinationError when no answer came, or one from a store of the wrong kind */
  async ask(call: RemoteCall, signal: AbortSignal): Promise<RemoteAnswer> {
    if (!this.#mustBeAzimuth) return this.#send(call, signal);
    // A read comes first, so that nothing is written to another store.
    if (!this.#isAzimuth) await this.#requireAzimuth(signal);
    const answer = await this.#send(call, signal);
    this.#isAzimuth = TAKES_REPLICAS_HEADER in answer.headers;
    if (this.#isAzimuth) return answer;
    if (answer.code === null) throw notAzimuth();
    // The refusal of a proxy is about this request only if others reach the region.
    await this.#requireAzimuth(signal);
    return answer;
  }

  async #requireAzimuth(signal: AbortSignal): Promise<void> {
    const probe = await this.#send(VERSIONING, signal);
    // A proxy may have answered for a region that is out.
    if (probe.status >= 500 || probe.status === 429) requireDone('GetBucketVersioning', probe);
    if (!(TAKES_REPLICAS_HEADER in probe.headers)) throw notAzimuth();
  }

  async #send({ key, ...call }: RemoteCall, signal: AbortSignal): Promise<RemoteAnswer> {
    const path = key === null ? this.#path : `${this.#path}/${encodeKey(key)}`;
    try {
      const answer = await this.#session.send({ ...call, path }, signal);
      return { ...answer, code: codeOf(answer) };
    } catch (error) {
      throw error instanceof StoreError ? failureOfTransfer(error) : error;
    }
  }

  /** @throws DestinationError when no answer came, or a refusal */
  async request(
    operation: SentOperation,
    call: RemoteCall,
    signal: AbortSignal,
  ): Promise<RemoteAnswer> {
    return requireDone(operation, await this.ask(call, signal));
  }

  /**
   * Returns the headers that encrypt the copy of this content.
   *
   * @throws DestinationError when bytes that a KMS key protects would cross a network in clear, or
   *   a ciphertext could be changed on its way: no signed digest covers it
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

/** @throws DestinationError for a refusal */
export function requireDone(operation: SentOperation, answer: RemoteAnswer): RemoteAnswer {
  const { status, code } = answer;
  if (code !== null) throw failureOfAnswer(operation, { status, code });
  return answer;
}

/** S3 can also report an error after the status 200, when an operation takes long. */
function codeOf({ status, body }: S3Answer): string | null {
  const isDone = status >= 200 && status < 300;
  if (isDone && !body.includes('<Error>')) return null;
  const text = body.toString();
  // S3 tells these cases only in the messages of InvalidRequest and AccessDenied.
  if (/<Message>Bucket is missing Object ?Lock/.test(text)) return 'ObjectLockMissing';
  if (/<Message>[^<]*(?:protected by object lock|WORM protected)/.test(text)) return 'ObjectLocked';
  if (/<Message>This bucket has blocked [^<]*SSE-C/.test(text)) return 'SseCBlocked';
  return /<Code>([\w.]+)<\/Code>/.exec(text)?.[1] ?? `Status${String(status)}`;
}

function notAzimuth(): DestinationError {
  return new DestinationError('bucket', 'DstNotAzimuth');
}
