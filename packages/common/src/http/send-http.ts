import type { RequestOptions } from 'node:https';

import type { Network } from '../network';
import { Exchange } from './exchange';
import type { HttpAnswer, HttpLimits, StreamedBody } from './exchange';

/** `path` replaces the path and query of the URL, and is sent as it is. */
export interface HttpRequest extends HttpLimits, Pick<RequestOptions, 'method' | 'path'> {
  readonly network: Network;
  /** With lowercase names. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | StreamedBody;
  /** How to connect: the pool (`agent`), the trusted certificates (`ca`), the DNS `lookup`. */
  readonly connection?: RequestOptions;
}

/**
 * The client for all outgoing HTTP except shards. It sends a request once and follows no redirect,
 * which could lead to an address that the caller would not ask. Resolves for every status.
 *
 * @throws StoreError UNAVAILABLE when the connection is refused, reset or cut short, with Node's
 *   error as its cause; TIMEOUT; OVERLOADED when the answer is too long; CANCELLED when `signal`
 *   aborts. Errors of the source of the body are thrown unchanged.
 */
export async function sendHttp(target: URL | string, request: HttpRequest): Promise<HttpAnswer> {
  const url = typeof target === 'string' ? new URL(target) : target;
  const { method, path = url.pathname + url.search, body, connection } = request;
  const headers = {
    ...request.headers,
    ...(body && { 'content-length': Buffer.isBuffer(body) ? body.length : body.sizeBytes }),
  };
  const opened = request.network.request(url, { ...connection, method, path, headers });
  return new Exchange(opened, request).run(body);
}
