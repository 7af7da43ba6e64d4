import type { Headers } from './headers/headers';

const ABSOLUTE = /^https?:\/\/([^/?#@]+)([/?#].*)?$/is;
const DEFAULT_PORT = /:(?:80|443)$/;

export interface RequestTarget {
  /** Path and query. */
  readonly url: string;
  readonly headers: Headers;
}

/**
 * Resolves an absolute-form request target, such as `http://host/path`. Its host overrides the Host
 * header (RFC 9112, section 3.2.2), and the signature must cover it.
 */
export function resolveTarget(url: string, headers: Headers): RequestTarget {
  const match = ABSOLUTE.exec(url);
  if (match === null) return { url, headers };
  const [, host = '', path = ''] = match;
  const isSame = plainHost(headers.get('host') ?? '') === plainHost(host);
  return {
    url: path.startsWith('/') ? path : `/${path}`,
    headers: isSame ? headers : new Map([...headers, ['host', host]]),
  };
}

function plainHost(host: string): string {
  return host.toLowerCase().replace(DEFAULT_PORT, '');
}
