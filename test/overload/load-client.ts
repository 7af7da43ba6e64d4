import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { pipeline } from 'node:stream/promises';
import { createSecureContext } from 'node:tls';

import { systemClock } from '@azimuth/common';
import { S3RequestSigner } from '@azimuth/s3-protocol';
import type { S3Credentials } from '@azimuth/s3-protocol';

export const BUCKET = 'overload';

export interface LoadRequest {
  readonly method: string;
  readonly key: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** The response must repeat these bytes, `times` times. */
  readonly expected?: { readonly bytes: Buffer; readonly times: number };
  /** The current speed of the client's link in bytes per second. Default: unlimited. */
  readonly rate?: () => number;
}

/** An S3 client for one bucket over HTTPS, which can be slow and never retries. */
export class LoadClient {
  readonly #port: number;
  readonly #agent: Agent;
  readonly #signer: S3RequestSigner;

  constructor(port: number, ca: Buffer | string, credentials: S3Credentials) {
    this.#port = port;
    const secureContext = createSecureContext({ ca });
    // The timeout closes idle connections before the server does.
    this.#agent = new Agent({ keepAlive: true, timeout: 30_000, secureContext });
    this.#signer = new S3RequestSigner(credentials);
  }

  /** Sends a request. @throws Error unless it succeeds with the expected bytes */
  async send(call: LoadRequest): Promise<{ readonly etag: string; readonly text: string }> {
    const { method, query, body = Buffer.alloc(0), expected, rate = () => Infinity } = call;
    const [host, path] = [`127.0.0.1:${this.#port}`, `/${BUCKET}/${call.key}`];
    const signed = this.#signer.headers({ ...call, path }, host, Date.now());
    const outgoing = request(`https://${host}${path}${query === undefined ? '' : `?${query}`}`, {
      method,
      agent: this.#agent,
      headers: { ...call.headers, ...signed, 'content-length': body.length },
    });
    // The wait for the response reports the errors of the socket.
    pipeline(throttled(body, rate), outgoing).catch(() => undefined);
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    const isOk = response.statusCode! < 300;
    let [text, receivedBytes] = ['', 0];
    for await (const chunk of response as AsyncIterable<Buffer>) {
      if (isOk && expected) assert.ok(repeats(expected.bytes, receivedBytes, chunk), 'wrong bytes');
      else text += chunk.toString();
      receivedBytes += chunk.length;
      if (rate() < Infinity) await systemClock.sleep((1_000 * chunk.length) / rate());
    }
    const error = /<Code>.*<\/Message>/.exec(text)?.[0];
    if (!isOk || error !== undefined) throw new Error(`${method} ${response.statusCode} ${error}`);
    if (expected) assert.equal(receivedBytes, expected.bytes.length * expected.times);
    return { etag: response.headers.etag ?? /<ETag>([^<]*)/.exec(text)?.[1] ?? '', text };
  }

  close(): void {
    this.#agent.destroy();
  }
}

async function* throttled(body: Buffer, rate: () => number): AsyncGenerator<Buffer> {
  for (let from = 0; from < body.length;) {
    const piece = body.subarray(from, from + Math.min(256 * 1024, rate() / 2));
    yield piece;
    from += piece.length;
    if (rate() < Infinity) await systemClock.sleep((1_000 * piece.length) / rate());
  }
}

/** True when `chunk` is what an endless repetition of `bytes` has at `offset`. */
function repeats(bytes: Buffer, offset: number, chunk: Buffer): boolean {
  const head = bytes.subarray(offset % bytes.length).subarray(0, chunk.length);
  if (!head.equals(chunk.subarray(0, head.length))) return false;
  return head.length === chunk.length || repeats(bytes, 0, chunk.subarray(head.length));
}
