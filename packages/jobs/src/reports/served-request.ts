import type { IncomingMessage } from 'node:http';

import type { Principal, RequestFacts, SignatureFacts } from '@azimuth/iam';
import type { RequestHead, RequestNotes, S3Response } from '@azimuth/s3-protocol';

/** A request after its response, for the access log and the audit trail. */
export interface ServedRequest {
  readonly request: Pick<IncomingMessage, 'url' | 'httpVersion'>;
  readonly requestId: string;
  readonly head: RequestHead;
  /** An S3 operation name, or else `Website`, `Preflight` or, if unauthenticated, `Unknown`. */
  readonly operation: string;
  readonly principal: Principal;
  readonly signature: SignatureFacts | null;
  readonly client: Pick<RequestFacts, 'sourceIp' | 'tlsVersion'> & {
    readonly cipher?: string | undefined;
  };
  readonly notes: RequestNotes;
  /** The response; null if the client disconnected first. */
  readonly result: S3Response | null;
  readonly durationMs: number;
  /** Time to the first byte of the response. */
  readonly turnAroundMs: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

const SECRET_PARAMETER = /(?:signature|token|customer-key)$/i;

/** Hides parameters with which a log reader could repeat a request or decrypt an object. */
export function withoutSecrets(url: string): string {
  const [path = '', query] = url.split(/\?(.*)/s);
  if (query === undefined) return url;
  const pairs = query.split('&').map((pair) => {
    const [name = ''] = new URLSearchParams(pair).keys();
    return SECRET_PARAMETER.test(name) ? pair.replace(/=.*/s, '=XXXX') : pair;
  });
  return `${path}?${pairs.join('&')}`;
}
