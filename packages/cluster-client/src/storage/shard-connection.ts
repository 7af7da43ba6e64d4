import type { Socket } from 'node:net';

import { firstBytes, isStoreErrorCode, StoreError } from '@azimuth/common';
import type { InPlaceReader, StoreErrorCode } from '@azimuth/common';

/**
 * One HTTP/1.1 connection to a storage node, with one exchange at a time. We wrote our own client
 * because no library can read a response body into a given buffer. Here the kernel writes shard
 * bytes directly into the reader's buffer (`onread`), which costs a third of parsing into new
 * buffers (`docs/decisions/0006-own-http-client-for-shards.md`).
 *
 * The server is ours, so we support only a small part of HTTP: `content-length` or no body, no
 * transfer coding, no trailers, no pipelining. Anything else ends the connection.
 */

/** Size of the buffer for response heads. Small, as body bytes that land in it must be copied. */
export const SCRATCH_BYTES = 16 * 1024;
const HEAD_BYTES_MAX = 8 * 1024;
const HEAD_END = Buffer.from('\r\n\r\n');

export interface ResponseHead {
  readonly status: number;
  /** Headers by lower-case name. For a repeated header, the last value wins. */
  readonly headers: ReadonlyMap<string, string>;
  readonly contentLength: number;
}

export interface ResponseReceiver {
  onHead(head: ResponseHead): void;
  /** The buffer for the next bytes of the body; never empty while bytes are missing. */
  bodyTarget(): Uint8Array;
  /** The first `count` bytes of the last `bodyTarget()` have been written. */
  onBody(count: number): void;
  onComplete(): void;
  /** The connection failed before the response was complete. Never called after `onComplete`. */
  onFailure(error: StoreError): void;
}

/** Opens a socket. `isInPlace`: it reads directly into `reader`'s buffer, which TLS cannot do. */
export type SocketFactory = (reader: InPlaceReader) => {
  readonly socket: Socket;
  readonly isInPlace: boolean;
  readonly connectEvent: 'connect' | 'secureConnect';
};

interface Exchange {
  readonly receiver: ResponseReceiver;
  head: ResponseHead | null;
  missingBytes: number;
  /** True until the first byte of the response arrives. */
  hasNoResponse: boolean;
}

export class ShardConnection {
  readonly #socket: Socket;
  readonly #scratch = Buffer.allocUnsafe(SCRATCH_BYTES);
  readonly #onClosed: () => void;
  #headBytes: Buffer | null = null;
  #exchange: Exchange | null = null;
  #failure: StoreError | null = null;
  #canStay = true;
  #hasNoResponse = false;
  #isConnected = false;
  readonly #isInPlace: boolean;
  #idleLimitMs = 4_000;
  /** Deadline for the peer's next progress, in monotonic time; Infinity if nothing is awaited. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** Shard bytes sent by the current request. Updated by the code that sends them. */
  sentBytes = 0;
  /** When the last exchange ended. */
  idleSinceMs = 0;
  exchangeCount = 0;

  constructor(open: SocketFactory, onClosed: () => void) {
    this.#onClosed = onClosed;
    const { socket, isInPlace, connectEvent } = open({
      buffer: () => this.#nextBuffer(),
      callback: (count, bytes) => this.#receive(count, bytes),
    });
    this.#socket = socket;
    this.#isInPlace = isInPlace;
    socket.setNoDelay(true);
    socket.once(connectEvent, () => {
      this.#isConnected = true;
    });
    if (!isInPlace) socket.on('data', (bytes: Buffer) => this.#receive(bytes.length, bytes));
    socket.on('error', (error) => this.destroy(connectionError(error)));
    const onEnd = (): void => this.destroy(unavailable('the connection is closed'));
    socket.on('end', onEnd).on('close', onEnd);
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** True when the connection is idle, healthy, and well within the peer's keep-alive timeout. */
  isReusable(nowMs: number): boolean {
    const isFresh = nowMs - this.idleSinceMs < this.#idleLimitMs;
    return this.#exchange === null && this.#failure === null && this.#canStay && isFresh;
  }

  /** True when the connection failed before any response byte, as after an idle timeout. */
  get hasNoResponse(): boolean {
    return this.#hasNoResponse;
  }

  /** Begins an exchange. Send the bytes of the request with `send`. */
  begin(receiver: ResponseReceiver): void {
    this.exchangeCount += 1;
    this.#exchange = { receiver, head: null, missingBytes: 0, hasNoResponse: true };
    if (this.#failure !== null) this.#fail(this.#failure);
  }

  /** Writes the pieces in one system call. `onSent` runs when the buffers may be reused. */
  send(pieces: readonly (string | Uint8Array)[], onSent: (error: StoreError | null) => void): void {
    if (this.#failure !== null) {
      onSent(this.#failure);
      return;
    }
    const last = pieces.length - 1;
    this.#socket.cork();
    pieces.forEach((piece, index) => {
      if (index < last) this.#socket.write(piece);
      else this.#socket.write(piece, (error) => onSent(error == null ? null : this.#reason(error)));
    });
    this.#socket.uncork();
  }

  /** Ends the connection now. After this call nothing is written into a receiver's buffers. */
  destroy(error: StoreError): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.#socket.destroy();
    this.#fail(error);
    this.#onClosed();
  }

  #reason(error: Error): StoreError {
    return this.#failure ?? connectionError(error);
  }

  #fail(error: StoreError): void {
    const exchange = this.#exchange;
    this.#exchange = null;
    this.#hasNoResponse = exchange?.hasNoResponse ?? false;
    exchange?.receiver.onFailure(error);
  }

  /** The buffer for the next socket read: the receiver's for a body, scratch space for headers. */
  #nextBuffer(): Uint8Array {
    const exchange = this.#exchange;
    if (exchange === null || exchange.head === null || exchange.missingBytes === 0) {
      return this.#scratch;
    }
    return firstBytes(exchange.receiver.bodyTarget(), exchange.missingBytes);
  }

  #receive(count: number, bytes: Uint8Array): boolean {
    try {
      this.#consume(count, bytes);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.destroy(error);
    }
    return true;
  }

  #consume(count: number, bytes: Uint8Array): void {
    const exchange = this.#exchange;
    if (this.#failure !== null) return;
    if (exchange === null) throw malformed('bytes outside a response');
    exchange.hasNoResponse = false;
    let rest = bytes.subarray(0, count);
    if (exchange.head === null) {
      const afterHead = this.#takeHead(exchange, rest);
      if (afterHead === null) return;
      rest = afterHead;
    } else if (this.#isInPlace && bytes !== this.#scratch) {
      exchange.missingBytes -= count;
      exchange.receiver.onBody(count);
      rest = rest.subarray(count);
    }
    while (rest.length > 0) {
      if (exchange.missingBytes === 0) throw malformed('bytes behind a response');
      const target = firstBytes(exchange.receiver.bodyTarget(), exchange.missingBytes);
      const piece = firstBytes(rest, target.length);
      target.set(piece);
      exchange.missingBytes -= piece.length;
      exchange.receiver.onBody(piece.length);
      rest = rest.subarray(piece.length);
    }
    if (exchange.missingBytes === 0) {
      this.#exchange = null;
      exchange.receiver.onComplete();
    }
  }

  /** Parses the HTTP status and headers. Returns the bytes after them, or null if incomplete. */
  #takeHead(exchange: Exchange, bytes: Uint8Array): Uint8Array | null {
    const all =
      this.#headBytes === null
        ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
        : Buffer.concat([this.#headBytes, bytes]);
    const end = all.indexOf(HEAD_END);
    if (end === -1) {
      if (all.length > HEAD_BYTES_MAX) throw malformed('response head too long');
      // Copy the partial head, because the next read overwrites `bytes`.
      this.#headBytes = Buffer.from(all);
      return null;
    }
    this.#headBytes = null;
    const head = parseHead(all.toString('latin1', 0, end));
    if (head.headers.get('connection')?.toLowerCase() === 'close') this.#canStay = false;
    const timeout = /timeout=(\d+)/.exec(head.headers.get('keep-alive') ?? '')?.[1];
    if (timeout !== undefined) this.#idleLimitMs = Math.max(0, Number(timeout) * 1_000 - 1_000);
    exchange.missingBytes = head.contentLength;
    exchange.head = head;
    exchange.receiver.onHead(head);
    return all.subarray(end + HEAD_END.length);
  }
}

function parseHead(text: string): ResponseHead {
  const [statusLine = '', ...lines] = text.split('\r\n');
  const status = Number(/^HTTP\/1\.1 (\d{3})(?: |$)/.exec(statusLine)?.[1]);
  if (!(status >= 200)) throw malformed('status line');
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(':');
    if (colon < 1) throw malformed('header');
    headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
  }
  const isEmpty = status === 204 || status === 304;
  const contentLength = isEmpty ? 0 : Number(headers.get('content-length') ?? Number.NaN);
  if (!Number.isSafeInteger(contentLength) || headers.has('transfer-encoding')) {
    throw malformed('body without content-length');
  }
  return { status, headers, contentLength };
}

export function unavailable(reason: string): StoreError {
  return new StoreError('UNAVAILABLE', { reason });
}

function malformed(reason: string): StoreError {
  return unavailable(`malformed response: ${reason}`);
}

function connectionError(error: Error): StoreError {
  if (error instanceof StoreError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? 'error';
  return new StoreError('UNAVAILABLE', { reason: code }, error);
}

/** The error that a response with status 400 or above stands for. */
export function responseError(head: ResponseHead): StoreError {
  const named = head.headers.get('x-azimuth-error') ?? '';
  const code: StoreErrorCode = isStoreErrorCode(named) ? named : 'UNAVAILABLE';
  return new StoreError(code, { status: head.status });
}
