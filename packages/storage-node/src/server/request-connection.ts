import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';

import { assert, firstBytes, invalidArgument, StoreError } from '@azimuth/common';
import type { InPlaceReader } from '@azimuth/common';
import type { PeerIdentity } from '@azimuth/rpc';

import type { BodySink, ShardReader } from '../store/shard-store';
import type {
  ResponseState,
  BodyState,
  ConnectionState,
  HeadState,
  SkipState,
} from './connection-state';
import type { OpenedSocket } from './in-place-socket';
import { parseRequestHead } from './request-head';
import type { RequestHead } from './request-head';

/**
 * The server's end of one HTTP/1.1 connection, with one exchange at a time. The client's end is
 * `shard-connection.ts` of `cluster-client`. Bodies have a `content-length`, heads have at most 16
 * KiB, and there is no chunking or pipelining. Anything else closes the connection.
 *
 * C1 The kernel writes a body directly into its target memory (`BodySink.writeBuffer`). With TLS,
 *    we copy the decrypted bytes there.
 * C2 While reading is paused, the socket points at the connection's own buffer. So a late byte
 *    never lands in a body's target memory, which may already have been reused.
 * C3 The next request may arrive as soon as the last byte of a response was passed to the socket,
 *    even before the socket confirms the write.
 */

export interface RequestConnectionOptions {
  /** Identity from the peer's certificate, or null without a certificate. */
  readonly identity: PeerIdentity | null;
  /** Bytes already read from the socket. Must be far below the size limit of request headers. */
  readonly firstBytes?: Uint8Array | undefined;
  readonly nowMs: () => number;
  /** Called for each request. Must not throw, and must respond to or destroy the exchange. */
  readonly onExchange: (exchange: ShardExchange) => void;
  /** Called for each request whose sender has proven its role. */
  readonly onTrusted?: () => void;
  readonly onClosed: () => void;
}

/** Idle timeout. It exceeds the clients' 60 s, so none sends on a connection being closed. */
const KEEP_ALIVE_MS = 65_000;
/** Ends a connection if its peer neither sends nor accepts bytes for this time. */
const STALLED_MS = 30_000;
/**
 * Stall timeout while receiving a body. A gateway sends nothing until its client fills a stripe,
 * which takes 17 minutes at the lowest allowed rate. TCP keepalive finds a dead peer sooner.
 */
const BODY_STALLED_MS = 20 * 60_000;
const PROBE_AFTER_MS = 20_000;
const HEAD_BYTES_MAX = 16 * 1024;
/** Most bytes of a rejected body that are read and discarded to keep the connection alive. */
const DRAIN_BYTES_MAX = 1024 * 1024;
/**
 * Lingering close: how long a large rejected body is discarded before closing. Closing with unread
 * bytes may reset the connection before the peer has read the response.
 */
const DRAIN_MS = 1000;

const HEAD_END = Buffer.from('\r\n\r\n');
const NO_BYTES = Buffer.alloc(0);
const KEEP_ALIVE_LINE = `keep-alive: timeout=${KEEP_ALIVE_MS / 1000}\r\n`;
/** No deadline: used while the connection waits for the server rather than the peer. */
const NEVER_MS = Number.POSITIVE_INFINITY;

export type ResponseFields = Readonly<Record<string, string | number>>;

/** A request and its response, on a connection or inside this process. */
export interface Exchange extends Pick<
  ShardExchange,
  'isCut' | 'receive' | 'respond' | 'begin' | 'send' | 'destroy'
> {
  /** Lends the response body to an in-process caller. Returns false if it must be sent instead. */
  borrow?(bytes: Uint8Array, reader: Pick<ShardReader, 'lend'>): boolean;
  readonly head: Pick<RequestHead, 'contentLength'>;
}

export class RequestConnection {
  readonly #options: RequestConnectionOptions;
  readonly #socket: Socket;
  /** Buffer for request heads, and for bytes that arrive before a handler is ready for them. */
  readonly #scratch = Buffer.allocUnsafeSlow(HEAD_BYTES_MAX);
  #state: ConnectionState = { kind: 'head', filledBytes: 0 };
  /** Received but not consumed bytes. While there are any, the socket does not read. */
  #pending: Uint8Array = NO_BYTES;
  #isReading = true;
  /** Callbacks of unfinished writes. `destroy` calls them, as a destroyed socket does not. */
  readonly #unsent = new Set<() => void>();
  /** When the connection times out unless the peer makes progress; Infinity while it awaits us. */
  deadlineMs: number;

  constructor(open: (reader: InPlaceReader) => OpenedSocket, options: RequestConnectionOptions) {
    this.#options = options;
    this.deadlineMs = options.nowMs() + KEEP_ALIVE_MS;
    const { firstBytes: first = NO_BYTES } = options;
    this.#scratch.set(first);
    // `#scratch` starts with the unparsed `firstBytes`, so the first read must land after them.
    let firstBuffer: Uint8Array | null = this.#scratch.subarray(first.length);
    const { socket, isInPlace } = open({
      buffer: () => firstBuffer ?? this.#nextBuffer(),
      callback: (count, bytes) => {
        firstBuffer = null;
        this.#receiveInPlace(count, bytes);
        return true;
      },
    });
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, PROBE_AFTER_MS);
    if (!isInPlace) socket.on('data', (bytes: Buffer) => this.#receive(bytes));
    const destroy = (): void => this.destroy();
    socket.on('error', destroy);
    socket.on('end', destroy);
    socket.on('close', destroy);
    socket.resume();
    // Defer parsing the bytes already received (`first`): a bad request would close this connection
    // before the server has registered it.
    if (first.length > 0)
      queueMicrotask(() => this.#receive(this.#scratch.subarray(0, first.length)));
  }

  get identity(): PeerIdentity | null {
    return this.#options.identity;
  }

  trust(): void {
    this.#options.onTrusted?.();
  }

  get isDestroyed(): boolean {
    return this.#state.kind === 'closed';
  }

  /** Closes the connection immediately. A body that is being received fails with CANCELLED. */
  destroy(): void {
    const state = this.#state;
    if (state.kind === 'closed') return;
    this.#enter({ kind: 'closed' }, NEVER_MS);
    this.#socket.destroy();
    this.#pending = NO_BYTES;
    for (const settle of [...this.#unsent]) settle();
    if (state.kind === 'body') state.reject(cutOff());
    this.#options.onClosed();
  }

  /** Closes the connection when it has timed out. */
  expire(nowMs: number): void {
    const state = this.#state;
    // The client is still sending a body. Close gracefully, so it can read our early response.
    if (state.kind === 'skip' && state.hasResponded && state.isLast) this.#end(nowMs);
    else this.destroy();
  }

  receive(sink: BodySink): Promise<void> {
    return new Promise((resolve, reject) => {
      const state = this.#state;
      if (state.kind === 'closed') {
        reject(cutOff());
        return;
      }
      assert(state.kind === 'held', 'a request without a body, or one that was received before');
      const { isLast, missingBytes } = state;
      this.#enter(
        { kind: 'body', isLast, missingBytes, sink, isWaiting: false, resolve, reject },
        this.#options.nowMs() + BODY_STALLED_MS,
      );
      this.#consume();
    });
  }

  /**
   * Begins the response. Returns whether the connection closes after it. An unread request body is
   * discarded if it is short; a long one makes the connection close.
   */
  beginResponse(): boolean {
    const state = this.#state;
    if (state.kind === 'closed') return true;
    if (state.kind === 'response') return state.isLast;
    assert(
      state.kind === 'held' || state.kind === 'skip',
      'the body is received before the response',
    );
    const isLast = state.isLast || state.missingBytes > DRAIN_BYTES_MAX;
    this.#skip(isLast, state.missingBytes);
    return isLast;
  }

  /** Writes `pieces`. Resolves when the socket has released their buffers, or has closed. */
  send(pieces: readonly (string | Uint8Array)[], isLast: boolean): Promise<void> {
    if (this.isDestroyed) return Promise.resolve();
    return new Promise((resolve) => {
      const settle = (): void => {
        if (!this.#unsent.delete(settle)) return;
        if (!isLast && this.#unsent.size === 0) this.deadlineMs = NEVER_MS;
        resolve();
      };
      this.#unsent.add(settle);
      this.#expectProgress();
      this.#socket.cork();
      pieces.forEach((piece, index) => {
        const isEnd = index === pieces.length - 1;
        if (typeof piece === 'string') this.#socket.write(piece, 'latin1', isEnd ? settle : noop);
        else this.#socket.write(piece, isEnd ? settle : noop);
      });
      this.#socket.uncork();
      if (isLast) this.#endResponse();
    });
  }

  #enter(state: ConnectionState, deadlineMs: number): void {
    // A body sink may have closed the connection while it consumed bytes.
    if (this.isDestroyed) return;
    this.#state = state;
    this.deadlineMs = deadlineMs;
  }

  #beginExchange(head: RequestHead): void {
    const isLast = !head.isKeepAlive;
    const missingBytes = head.contentLength;
    if (missingBytes > 0) this.#enter({ kind: 'held', isLast, missingBytes }, NEVER_MS);
    else this.#enter({ kind: 'response', isLast }, NEVER_MS);
    this.#options.onExchange(new ShardExchange(this, head));
  }

  #skip(isLast: boolean, missingBytes: number): void {
    const deadlineMs = this.deadlineMs === NEVER_MS ? NEVER_MS : this.#options.nowMs() + STALLED_MS;
    this.#enter({ kind: 'skip', isLast, missingBytes, hasResponded: false }, deadlineMs);
  }

  #endBody({ isLast }: BodyState | SkipState): void {
    this.#enter({ kind: 'response', isLast }, NEVER_MS);
  }

  #endResponse(): void {
    const state = this.#state;
    if (state.kind === 'skip') {
      const { isLast, missingBytes } = state;
      const restMs = isLast ? DRAIN_MS : STALLED_MS;
      this.#enter(
        { kind: 'skip', isLast, missingBytes, hasResponded: true },
        this.#options.nowMs() + restMs,
      );
    } else {
      assert(state.kind === 'response', 'a response ends once, and after the body was received');
      this.#endExchange(state);
    }
    this.#consume();
  }

  #endExchange({ isLast }: ResponseState | SkipState): void {
    const nowMs = this.#options.nowMs();
    if (isLast) this.#end(nowMs);
    else this.#enter({ kind: 'head', filledBytes: 0 }, nowMs + KEEP_ALIVE_MS);
  }

  #end(nowMs: number): void {
    this.#enter({ kind: 'ending' }, nowMs + STALLED_MS);
    this.#socket.destroySoon();
  }

  #expectProgress(): void {
    const stalledMs = this.#state.kind === 'body' ? BODY_STALLED_MS : STALLED_MS;
    this.deadlineMs = this.#options.nowMs() + stalledMs;
  }

  /** The buffer that the next socket read fills (C1, C2). */
  #nextBuffer(): Uint8Array {
    const state = this.#state;
    if (state.kind === 'body' && !state.isWaiting) {
      return firstBytes(state.sink.writeBuffer(), state.missingBytes);
    }
    if (state.kind !== 'head' || state.filledBytes === 0) return this.#scratch;
    return this.#scratch.subarray(state.filledBytes);
  }

  /** Handles bytes that the kernel wrote to `#nextBuffer()`: a sink's buffer, or `#scratch`. */
  #receiveInPlace(count: number, bytes: Uint8Array): void {
    if (this.#isInScratch(bytes)) {
      this.#receive(bytes.subarray(0, count));
    } else if (this.#state.kind === 'body') {
      this.#fill(this.#state, count);
      this.#consume();
    }
  }

  #receive(bytes: Uint8Array): void {
    if (this.isDestroyed) return;
    this.#pending = bytes;
    this.#consume();
  }

  #isInScratch(bytes: Uint8Array): boolean {
    return bytes.buffer === this.#scratch.buffer;
  }

  /** Consumes pending bytes. Resumes the socket if none are left, and otherwise pauses it. */
  #consume(): void {
    try {
      while (this.#pending.length > 0 && this.#isConsuming()) this.#consumePiece();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.destroy();
    }
    if (this.isDestroyed) return;
    const isReading = this.#pending.length === 0 && this.#isConsuming();
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  #isConsuming(): boolean {
    const state = this.#state;
    return state.kind === 'body' ? !state.isWaiting : state.kind !== 'held';
  }

  #consumePiece(): void {
    const state = this.#state;
    switch (state.kind) {
      case 'head':
        this.#takeHead(state);
        break;
      case 'body': {
        const writeBuffer = firstBytes(state.sink.writeBuffer(), state.missingBytes);
        const piece = this.#takePending(writeBuffer.length);
        writeBuffer.set(piece);
        this.#fill(state, piece.length);
        break;
      }
      case 'skip':
        state.missingBytes -= this.#takePending(state.missingBytes).length;
        if (!state.isLast) this.#expectProgress();
        if (state.missingBytes > 0) break;
        if (state.hasResponded) this.#endExchange(state);
        else this.#endBody(state);
        break;
      case 'ending':
        this.#pending = NO_BYTES;
        break;
      default:
        throw invalidArgument('bytes follow the request');
    }
  }

  #takePending(lengthMax: number): Uint8Array {
    const piece = firstBytes(this.#pending, lengthMax);
    this.#pending = after(this.#pending, piece.length);
    return piece;
  }

  #fill(state: BodyState, count: number): void {
    state.missingBytes -= count;
    this.#expectProgress();
    let backpressure: Promise<void> | undefined;
    try {
      backpressure = state.sink.fill(count);
    } catch (error) {
      if (state.missingBytes > 0) this.#skip(state.isLast, state.missingBytes);
      else this.#endBody(state);
      state.reject(error);
      return;
    }
    if (state.missingBytes === 0) {
      this.#endBody(state);
      state.resolve();
    } else if (backpressure !== undefined) {
      state.isWaiting = true;
      this.deadlineMs = NEVER_MS;
      void backpressure.then(() => this.#resume(state));
    }
  }

  #resume(state: BodyState): void {
    if (this.#state !== state) return;
    state.isWaiting = false;
    this.#expectProgress();
    this.#consume();
  }

  #takeHead(state: HeadState): void {
    const scratch = this.#scratch;
    const pending = this.#pending;
    const filledBefore = state.filledBytes;
    if (filledBefore === 0) this.#expectProgress();
    const piece = firstBytes(pending, scratch.length - filledBefore);
    scratch.set(piece, filledBefore);
    const filledBytes = filledBefore + piece.length;
    state.filledBytes = filledBytes;
    const from = Math.max(0, filledBefore - HEAD_END.length + 1);
    const filled = scratch.subarray(0, filledBytes);
    const end = filled.indexOf(HEAD_END, from);
    if (end === -1) {
      this.#pending = after(pending, piece.length);
      if (filledBytes === scratch.length) this.#refuseHead();
      return;
    }
    // Keep the bytes after the HTTP headers. If `pending` is itself a view of `scratch`, the copy
    // above may have moved those bytes, so take them from their new position.
    const restAt = end + HEAD_END.length;
    this.#pending = this.#isInScratch(pending)
      ? after(filled, restAt)
      : after(pending, restAt - filledBefore);
    let head: RequestHead;
    try {
      head = parseRequestHead(scratch.toString('latin1', 0, end));
    } catch {
      this.#refuseHead();
      return;
    }
    this.#beginExchange(head);
  }

  /** Responds 400 to malformed headers, and disconnects because the request's end is unknown. */
  #refuseHead(): void {
    this.#skip(true, Number.MAX_SAFE_INTEGER);
    void this.send([responseHead(400, { 'x-azimuth-error': 'INVALID_ARGUMENT' }, true)], true);
  }
}

/** One request and its response. */
export class ShardExchange {
  readonly head: RequestHead;
  readonly #connection: RequestConnection;
  #isResponseBegun = false;

  constructor(connection: RequestConnection, head: RequestHead) {
    this.#connection = connection;
    this.head = head;
  }

  get identity(): PeerIdentity | null {
    return this.#connection.identity;
  }

  /** Marks the sender as authenticated, so unauthenticated peers cannot evict its connection. */
  trust(): void {
    this.#connection.trust();
  }

  get isResponseBegun(): boolean {
    return this.#isResponseBegun;
  }

  /** True once the connection is destroyed, so that no response can reach the client. */
  get isCut(): boolean {
    return this.#connection.isDestroyed;
  }

  /**
   * Receives the whole body.
   *
   * @throws StoreError CANCELLED when the body was cut off, and errors of `sink.fill`.
   */
  receive(sink: BodySink): Promise<void> {
    return this.#connection.receive(sink);
  }

  /** Sends a complete response. Skips the request body if it was not received. */
  respond(status: number, fields: ResponseFields = {}, body: Uint8Array = NO_BYTES): void {
    // A 204 response must not have a content-length (RFC 9110, 8.6).
    const length = status === 204 ? {} : { 'content-length': body.length };
    void this.begin(status, { ...fields, ...length }, [body], true);
  }

  /** Sends the response head and first body pieces. `fields` must include `content-length`. */
  begin(
    status: number,
    fields: ResponseFields,
    pieces: readonly Uint8Array[],
    isLast: boolean,
  ): Promise<void> {
    assert(!this.#isResponseBegun, 'a request gets one response');
    this.#isResponseBegun = true;
    const head = responseHead(status, fields, this.#connection.beginResponse());
    const filled = pieces.filter((piece) => piece.length > 0);
    return this.#connection.send([head, ...filled], isLast);
  }

  /** Sends more of the body. Resolves when the socket has released the buffers, or has closed. */
  send(pieces: readonly Uint8Array[], isLast: boolean): Promise<void> {
    return this.#connection.send(pieces, isLast);
  }

  /** Closes the connection. The peer sees a response shorter than its `content-length`. */
  destroy(): void {
    this.#connection.destroy();
  }
}

function responseHead(status: number, fields: ResponseFields, isLast: boolean): string {
  let text = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\n`;
  for (const name of Object.keys(fields)) text += `${name}: ${fields[name] ?? ''}\r\n`;
  return `${text}${isLast ? 'connection: close\r\n' : KEEP_ALIVE_LINE}\r\n`;
}

function cutOff(): StoreError {
  return new StoreError('CANCELLED', { reason: 'the body was cut off' });
}

/** The bytes from `start` on. Makes no new view when there are none. */
function after(bytes: Uint8Array, start: number): Uint8Array {
  return start < bytes.length ? bytes.subarray(start) : NO_BYTES;
}

function noop(): void {
  // This empty function is the callback of socket writes that nobody waits for.
}
