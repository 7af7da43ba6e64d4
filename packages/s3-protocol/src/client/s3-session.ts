import { hash } from 'node:crypto';
import type { Agent } from 'node:http';

import { sendHttp } from '@azimuth/common';
import type {
  ByteSink,
  Clock,
  HttpAnswer,
  Network,
  NetworkContext,
  StreamedBody,
} from '@azimuth/common';

import { S3RequestSigner } from './s3-request-signer';
import type { S3Credentials } from './s3-request-signer';

export type S3Answer = HttpAnswer;

/** An endpoint, and the credentials for it. */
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
  /** Sorted and encoded. Values must not be empty. */
  readonly query?: string;
  /** With lowercase names. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | StreamedBody;
  /** See `sendHttp`. */
  readonly answerSink?: ByteSink;
  readonly answerBytesMax?: number | undefined;
  readonly onAnswer?: (head: Omit<S3Answer, 'body'>) => void;
}

export interface S3SessionLimits {
  /** How long the other side may neither take nor send a byte. */
  readonly silentMsMax: number;
  /** Connections at a time. More requests wait for one of them. */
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
  readonly #silentMsMax: number;
  readonly #agent: Agent;

  constructor(
    endpoint: S3Endpoint | RefreshingEndpoint,
    { network, clock }: NetworkContext,
    limits: S3SessionLimits,
  ) {
    const { silentMsMax, socketsMax = 4, ca } = limits;
    this.#url = new URL(endpoint.url);
    this.#signer =
      'accessKey' in endpoint
        ? new S3RequestSigner(endpoint)
        : async () => new S3RequestSigner({ ...endpoint, ...(await endpoint.credentials()) });
    this.#network = network;
    this.#clock = clock;
    this.#silentMsMax = silentMsMax;
    this.#agent = network.createAgent(this.#url, { maxSockets: socketsMax, ca });
  }

  /** @throws the errors of `sendHttp` and of the credential provider */
  async send(call: S3Call, signal?: AbortSignal): Promise<S3Answer> {
    const signer = this.#signer instanceof S3RequestSigner ? this.#signer : await this.#signer();
    const signature = signer.headers(call, this.#url.host, this.#clock.wallMs());
    return sendHttp(this.#url, {
      method: call.method,
      path: call.query === undefined ? call.path : `${call.path}?${call.query}`,
      headers: { ...call.headers, ...signature },
      body: call.body ?? Buffer.alloc(0),
      answerSink: call.answerSink,
      onAnswer: call.onAnswer,
      answerBytesMax: call.answerBytesMax,
      connection: { agent: this.#agent },
      timeoutMs: this.#silentMsMax,
      isIdleTimeout: true,
      network: this.#network,
      clock: this.#clock,
      signal,
    });
  }

  /** Calls an API such as IAM or KMS, which needs a signature over the body. */
  post(headers: S3Call['headers'], text: string): Promise<S3Answer> {
    const signed = { ...headers, 'x-amz-content-sha256': hash('sha256', text) };
    return this.send({ method: 'POST', path: '/', headers: signed, body: Buffer.from(text) });
  }

  close(): void {
    this.#agent.destroy();
  }
}
