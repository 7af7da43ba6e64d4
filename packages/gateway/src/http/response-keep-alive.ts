import type { ServerResponse } from 'node:http';

import { assert } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { XML_DECLARATION } from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

const INTERVAL_MS = 5_000;
/** `x-accel-buffering` makes nginx forward each byte at once, so the client does not time out. */
const HEADERS = { 'content-type': 'application/xml', 'x-accel-buffering': 'no' };

/**
 * Keeps a long operation's connection from timing out (G-22). It sends status 200 and the XML
 * declaration, which must come first, then periodic whitespace, and at last the result or error.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html
 */
export class ResponseKeepAlive {
  readonly #response: ServerResponse;
  #cancelTimer: () => void;
  #sentBytes = 0;

  /** Sends `headers` after `delayMs`, unless it is stopped first. */
  constructor(
    response: ServerResponse,
    headers: S3Response['headers'],
    delayMs: number,
    clock: Clock,
  ) {
    this.#response = response;
    const tick = (): void => {
      if (response.destroyed) return;
      if (!this.hasBegun) response.writeHead(200, { ...headers, ...HEADERS });
      this.#write(this.hasBegun ? ' ' : XML_DECLARATION);
      this.#cancelTimer = clock.schedule(INTERVAL_MS, tick);
    };
    this.#cancelTimer = clock.schedule(delayMs, tick);
  }

  /** True once the status is sent. Only `finish` can then complete the response. */
  get hasBegun(): boolean {
    return this.#sentBytes > 0;
  }

  stop(): void {
    this.#cancelTimer();
  }

  /** Sends the final result or error document. Returns the total body size in bytes. */
  finish({ status, body }: S3Response): number {
    assert(body?.kind === 'xml', 'a long operation responds with a document');
    this.#write(body.document.slice(XML_DECLARATION.length));
    // The client got an early 200 as a keep-alive. This status only reaches metrics and traces.
    this.#response.statusCode = status;
    return this.#sentBytes;
  }

  #write(text: string): void {
    this.#response.write(text);
    this.#sentBytes += Buffer.byteLength(text);
  }
}
