import { Buffer } from 'node:buffer';
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

import { assert, scheduleTimeout, StoreError } from '@azimuth/common';
import type { ByteSink, Clock } from '@azimuth/common';
import { invalidArgument } from '@azimuth/s3-protocol';
import type { ResponseBody, S3Response } from '@azimuth/s3-protocol';

import { HttpConnection } from './connections/http-connection';
import { limitTlsWrites } from './connections/limit-tls-writes';

/**
 * Response bodies up to this size are buffered and sent with their headers in one write, so a read
 * failure can still become an error response.
 */
const SINGLE_WRITE_BYTES_MAX = 64 * 1024;
/**
 * Bodies up to this size go to Node as a latin1 string. Node joins only strings with the head into
 * one write. A buffer would need a second system call and a second packet.
 */
const JOINED_WRITE_BYTES_MAX = 16 * 1024;
/**
 * Timeout for writing one body chunk to the client. It is long because the kernel accepts even a
 * small chunk only once a third of the send buffer, possibly over a megabyte, has drained.
 */
const WRITE_TIMEOUT_MS = 10 * 60_000;
/**
 * Timeout for a write to a client whose download keeps others queued. It is shorter than their
 * queue timeout, so that the stalled client is dropped before they fail.
 */
const CONTENDED_WRITE_TIMEOUT_MS = 40_000;
const CONTENTION_CHECK_MS = 2_000;
const READ_GRACE_MS = 30_000;

export interface ResponseOptions {
  readonly isHead: boolean;
  /** Headers common to every response, such as request ids and `Server`. */
  readonly baseHeaders: Readonly<Record<string, string>>;
  readonly clock: Clock;
  readonly ticket: { readonly isBlockingOthers: boolean };
}

/**
 * Writes a complete response but does not end it, because the request body may have to be drained
 * first. Returns the number of body bytes.
 *
 * @throws S3Error InvalidArgument when a header (from a `response-*` parameter) has a line break;
 *   errors of the body's `write`; StoreError CANCELLED when the client is gone or too slow.
 */
export async function writeResponse(
  target: ServerResponse,
  response: S3Response,
  options: ResponseOptions,
): Promise<number> {
  // Two object spreads would give the same result, but take fifteen times as long.
  const headers: Record<string, string> = Object.assign({}, options.baseHeaders, response.headers);
  const { status, body } = response;
  if (status === 304 || status === 204) {
    writeHead(target, status, headers);
    return 0;
  }
  if (body === undefined) {
    // A HEAD response carries the GET's Content-Length, which only the operation can set.
    if (!options.isHead) headers['content-length'] ??= '0';
    writeHead(target, status, headers);
    return 0;
  }
  if (body.kind === 'stream') {
    const sink = socketSink(target, () => writeHead(target, status, headers), options);
    let pushedBytes = 0;
    await body.write((chunk) => {
      pushedBytes += chunk.length;
      return sink(chunk);
    });
    return pushedBytes;
  }
  if (body.kind !== 'bytes') {
    const [text, contentType] =
      body.kind === 'xml' ? [body.document, 'application/xml'] : [body.text, body.contentType];
    const document = Buffer.from(text, 'utf8');
    headers['content-type'] ??= contentType;
    headers['content-length'] = String(document.length);
    writeHead(target, status, headers);
    if (options.isHead) return 0;
    target.write(document);
    return document.length;
  }
  headers['content-length'] = String(body.sizeBytes);
  if (options.isHead || body.sizeBytes === 0) {
    writeHead(target, status, headers);
    return 0;
  }
  if (body.sizeBytes <= SINGLE_WRITE_BYTES_MAX) {
    const bytes = await collect(body);
    writeHead(target, status, headers);
    if (bytes.length > JOINED_WRITE_BYTES_MAX) target.write(bytes);
    else target.write(bytes.toString('latin1'), 'latin1');
  } else {
    const sink = socketSink(target, () => writeHead(target, status, headers), options);
    let pushedBytes = 0;
    await body.write((chunk, hasMore) => {
      pushedBytes += chunk.length;
      return sink(chunk, hasMore);
    });
    assert(pushedBytes === body.sizeBytes, 'the operation pushed another length than it announced');
  }
  return body.sizeBytes;
}

/** Ends a response, with a socket timeout in case the client never reads it. */
export function endResponse(target: ServerResponse): void {
  target.end();
  const { socket } = target;
  if (socket === null || unsentBytesOf(socket) === 0) return;
  socket.setTimeout(READ_GRACE_MS);
  // Clear the timeout before Node's own `finish` listener sets the keep-alive timeout.
  target.prependOnceListener('finish', () => socket.setTimeout(0));
}

function unsentBytesOf(socket: Socket): number {
  return socket instanceof HttpConnection ? socket.unsentBytes : socket.writableLength;
}

async function collect(body: Extract<ResponseBody, { kind: 'bytes' }>): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(body.sizeBytes);
  let lengthBytes = 0;
  await body.write((chunk) => {
    assert(lengthBytes + chunk.length <= bytes.length, 'the operation pushed too many bytes');
    bytes.set(chunk, lengthBytes);
    lengthBytes += chunk.length;
    return undefined;
  });
  assert(lengthBytes === bytes.length, 'the operation pushed too few bytes');
  return bytes;
}

/** Returns a body sink that defers the headers to the first byte, so early errors get a status. */
function socketSink(target: ServerResponse, start: () => void, options: ResponseOptions): ByteSink {
  let isStarted = false;
  return limitTlsWrites(target.req.socket, (chunk, hasMore) => {
    if (!isStarted) {
      isStarted = true;
      start();
    }
    if (hasMore === true && !target.destroyed && !target.writableEnded) {
      // More chunks follow, so do not wait. Writes finish in order, and the last one is awaited.
      target.write(chunk);
      return undefined;
    }
    return new Promise<void>((resolve, reject) => {
      if (target.destroyed || target.writableEnded) {
        reject(clientGone());
        return;
      }
      const stopWaiting = watchWrite(options, () => target.destroy());
      const onClose = (): void => {
        stopWaiting();
        reject(clientGone());
      };
      target.once('close', onClose);
      // Called when the kernel has the bytes. Only then may the source reuse its buffer.
      target.write(chunk, (error) => {
        stopWaiting();
        target.off('close', onClose);
        if (error == null) resolve();
        else reject(clientGone(error));
      });
    });
  });
}

/** Calls `onTimeout` if a socket write stalls. Returns a function that cancels the timer. */
export function watchWrite(
  { clock, ticket }: Pick<ResponseOptions, 'clock' | 'ticket'>,
  onTimeout: () => void,
): () => void {
  const deadlineMs = clock.monotonicMs() + WRITE_TIMEOUT_MS;
  const extensionMs = (): number =>
    ticket.isBlockingOthers ? 0 : Math.min(CONTENTION_CHECK_MS, deadlineMs - clock.monotonicMs());
  return scheduleTimeout(clock, CONTENDED_WRITE_TIMEOUT_MS, extensionMs, onTimeout);
}

export function clientGone(cause?: unknown): StoreError {
  return new StoreError('CANCELLED', { reason: 'the client closed the connection' }, cause);
}

function writeHead(
  target: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string>>,
): void {
  try {
    target.writeHead(status, headers);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_INVALID_CHAR') throw error;
    target.writeHead(status, encodeHeaders(headers));
  }
}

/** Encodes characters above U+00FF as UTF-8. Refuses control characters such as line ends. */
function encodeHeaders(headers: Readonly<Record<string, string>>): Record<string, string> {
  const encoded: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (/[\u0000-\u0008\u000a-\u001f\u007f]/.test(value)) {
      throw invalidArgument('A header value must not hold control characters', name, '');
    }
    const isWide = Array.from(value).some((character) => character.charCodeAt(0) > 0xff);
    encoded[name] = isWide ? Buffer.from(value, 'utf8').toString('latin1') : value;
  }
  return encoded;
}
