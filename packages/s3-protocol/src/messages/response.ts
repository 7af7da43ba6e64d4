import type { ByteSink } from '@azimuth/common';

/** An operation's response. The pipeline adds the request id, host id, `date` and `server`. */
export interface S3Response {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: ResponseBody;
}

export type ResponseBody =
  /** A complete XML document, sent as application/xml. */
  | { readonly kind: 'xml'; readonly document: string }
  /** A short text that is not XML, such as a policy in JSON or a page in HTML. */
  | { readonly kind: 'text'; readonly contentType: string; readonly text: string }
  /** A body of unknown length. Each chunk is sent at once. */
  | { readonly kind: 'stream'; readonly write: (sink: ByteSink) => Promise<void> }
  /** A body of known length, which `write` sends to its sink. For HEAD, only the length is sent. */
  | {
      readonly kind: 'bytes';
      readonly sizeBytes: number;
      readonly write: (sink: ByteSink) => Promise<void>;
    };

export function xmlResponse(document: string, headers: S3Response['headers'] = {}): S3Response {
  return { status: 200, headers, body: { kind: 'xml', document } };
}
