import { S3RequestSigner } from '@azimuth/s3-protocol';
import type { S3Credentials } from '@azimuth/s3-protocol';
import { Pool } from 'undici';

export interface S3Target extends S3Credentials {
  /** The endpoints, which are used round-robin. */
  readonly endpoints: readonly string[];
}

export interface S3ClientResponse {
  readonly status: number;
  readonly bytes: number;
  /** The response body; empty unless `keepText` is set or the request failed. */
  readonly text: string;
  /** The response body, in the chunks in which it arrived. */
  readonly chunks: readonly Buffer[];
}

export interface S3Call {
  readonly headers?: Readonly<Record<string, string>>;
  readonly method: string;
  readonly path: string;
  readonly query?: string;
  readonly body?: Uint8Array;
  readonly keepText?: boolean;
}

/**
 * An S3 client with minimal CPU cost. It signs with UNSIGNED-PAYLOAD, sends each body from one
 * buffer and only counts the received bytes. On a machine with two cores, any CPU time of the
 * client is missing for the servers.
 */
export class BenchClient {
  readonly #target: S3Target;
  readonly #signer: S3RequestSigner;
  readonly #pools: readonly Pool[];
  #next = 0;

  constructor(target: S3Target, connections: number, timeoutMs = 60_000) {
    this.#target = target;
    this.#signer = new S3RequestSigner(target);
    this.#pools = target.endpoints.map(
      (url) =>
        new Pool(url, {
          connections,
          pipelining: 1,
          headersTimeout: timeoutMs,
          bodyTimeout: timeoutMs,
        }),
    );
  }

  call(request: S3Call): Promise<S3ClientResponse> {
    const index = this.#next;
    this.#next = (index + 1) % this.#pools.length;
    const pool = this.#pools[index]!;
    const host = new URL(this.#target.endpoints[index]!).host;
    const target = request.query === undefined ? request.path : `${request.path}?${request.query}`;
    return new Promise((resolve, reject) => {
      let status = 0;
      let bytes = 0;
      const chunks: Buffer[] = [];
      pool.dispatch(
        {
          method: request.method,
          path: target,
          headers: { ...request.headers, ...this.#signer.headers(request, host, Date.now()) },
          // By default, undici closes the connection after a HEAD request.
          reset: false,
          body:
            request.body === undefined
              ? null
              : Buffer.from(request.body.buffer, request.body.byteOffset, request.body.byteLength),
        },
        {
          onRequestStart: () => undefined,
          onResponseStart(_controller, statusCode) {
            status = statusCode;
          },
          onResponseData(_controller, chunk) {
            bytes += chunk.length;
            if (request.keepText === true || status >= 300) chunks.push(Buffer.from(chunk));
          },
          onResponseEnd: () =>
            resolve({ status, bytes, chunks, text: Buffer.concat(chunks).toString() }),
          onResponseError: (_controller, error) => reject(error),
        },
      );
    });
  }

  /** Sends a request. @throws Error with the status and the S3 error code, unless it succeeds */
  async succeed(request: S3Call): Promise<S3ClientResponse> {
    const response = await this.call(request);
    if (response.status < 300) return response;
    const texts = Array.from(
      response.text.matchAll(/<(?:Code|Message)>([^<]*)/g),
      ([, text]) => text,
    );
    throw new Error([response.status, ...texts].join(' '));
  }

  async close(): Promise<void> {
    await Promise.all(this.#pools.map((pool) => pool.close()));
  }
}
