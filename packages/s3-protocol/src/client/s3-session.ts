import { hash } from 'node:crypto';
import type { Agent } from 'node:http';

import { sendHttp } from '@azimuth/common';
import type {
  ByteSink,
  Clock,
  HttpResponse,
  Network,
  NetworkContext,
  StreamedBody,
} from '@azimuth/common';

import { S3RequestSigner } from './s3-request-signer';
import type { S3Credentials } from './s3-request-signer';

export type S3ClientResponse = HttpResponse;

export interface S3Endpoint extends S3Credentials {
  /** `http://` or `https://`, host and port. */
  readonly url: string;
}

type AccessKey = Pick<S3Credentials, 'accessKey' | 'secretKey' | 'sessionToken'>;

/** Returns the access key for the next request. It renews a temporary key before that expires. */
export type CredentialProvider = () => Promise<AccessKey>;

/** An endpoint whose access key may change between requests. */
interface RefreshingEndpoint extends Omit<S3Endpoint, keyof AccessKey> {
  readonly credentials: CredentialProvider;
}

export interface S3Call {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  /** `/bucket/key`, percent-encoded. */
  readonly path: string;
  /** The query string, sorted and percent-encoded. Values must not be empty. */
  readonly query?: string;
  /** Request headers, with lowercase names. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | StreamedBody;
  /** Receives the response body as a stream instead of a buffer. See `sendHttp`. */
  readonly responseSink?: ByteSink;
  readonly responseBytesMax?: number | undefined;
  readonly onResponse?: (head: Omit<S3ClientResponse, 'body'>) => void;
}

export interface S3SessionLimits {
  /** Idle timeout: how long the server may neither read nor send a byte. */
  readonly idleTimeoutMs: number;
  /** Limit on concurrent connections. Further requests queue. */
  readonly socketsMax?: number;
  /** PEM certificates to trust instead of those of the system. */
  readonly ca?: string | undefined;
}

/**
 * A client that sends each request only once, and follows no redirect. Retries would hide the
 * effect of a fault and make the outcome of an operation ambiguous.
 */
export class S3Session {
  readonly #url: URL;
  readonly #signer: S3RequestSigner | (() => Promise<S3RequestSigner>);
  readonly #network: Network;
  readonly #clock: Clock;
  readonly #idleTimeoutMs: number;
  readonly #agent: Agent;

  constructor(
    endpoint: S3Endpoint | RefreshingEndpoint,
    { network, clock }: NetworkContext,
    limits: S3SessionLimits,
  ) {
    const { idleTimeoutMs, socketsMax = 4, ca } = limits;
    this.#url = new URL(endpoint.url);
    this.#signer =
      'accessKey' in endpoint
        ? new S3RequestSigner(endpoint)
        : async () => new S3RequestSigner({ ...endpoint, ...(await endpoint.credentials()) });
    this.#network = network;
    this.#clock = clock;
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#agent = network.createAgent(this.#url, { maxSockets: socketsMax, ca });
  }

  /** Signs and sends a request. @throws the errors of `sendHttp` and the credential provider */
  async send(call: S3Call, signal?: AbortSignal): Promise<S3ClientResponse> {
    const signer = this.#signer instanceof S3RequestSigner ? this.#signer : await this.#signer();
    const signature = signer.headers(call, this.#url.host, this.#clock.wallMs());
    return sendHttp(this.#url, {
      method: call.method,
      path: call.query === undefined ? call.path : `${call.path}?${call.query}`,
      headers: { ...call.headers, ...signature },
      body: call.body ?? Buffer.alloc(0),
      responseSink: call.responseSink,
      onResponse: call.onResponse,
      responseBytesMax: call.responseBytesMax,
      connection: { agent: this.#agent },
      timeoutMs: this.#idleTimeoutMs,
      isIdleTimeout: true,
      network: this.#network,
      clock: this.#clock,
      signal,
    });
  }

  /** Calls an API such as IAM or KMS, which needs a signature over the body. */
  post(headers: S3Call['headers'], text: string): Promise<S3ClientResponse> {
    const signed = { ...headers, 'x-amz-content-sha256': hash('sha256', text) };
    return this.send({ method: 'POST', path: '/', headers: signed, body: Buffer.from(text) });
  }

  close(): void {
    this.#agent.destroy();
  }
}
