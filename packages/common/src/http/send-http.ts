import type { RequestOptions } from 'node:https';

import type { Network } from '../network';
import { Exchange } from './exchange';
import type { HttpResponse, HttpLimits, StreamedBody } from './exchange';

/** The options of `sendHttp`. `path` replaces the URL's path and query, and is sent verbatim. */
export interface HttpRequest extends HttpLimits, Pick<RequestOptions, 'method' | 'path'> {
  readonly network: Network;
  /** Request headers, with lowercase names. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | StreamedBody;
  /** How to connect: the pool (`agent`), the trusted certificates (`ca`), the DNS `lookup`. */
  readonly connection?: RequestOptions;
}

/**
 * The client for all outgoing HTTP except shards. It neither retries nor follows redirects, which
 * could lead to an address that the caller has not vetted. Resolves for every status.
 *
 * @throws StoreError UNAVAILABLE when the connection is refused, reset or truncated, with Node's
 *   error as its cause; TIMEOUT; OVERLOADED when the response is too long; CANCELLED when `signal`
 *   aborts. Errors of the body's source are thrown unchanged.
 */
export async function sendHttp(target: URL | string, request: HttpRequest): Promise<HttpResponse> {
  const url = typeof target === 'string' ? new URL(target) : target;
  const { method, path = url.pathname + url.search, body, connection } = request;
  const headers = {
    ...request.headers,
    ...(body && { 'content-length': Buffer.isBuffer(body) ? body.length : body.sizeBytes }),
  };
  const opened = request.network.request(url, { ...connection, method, path, headers });
  return new Exchange(opened, request).run(body);
}
