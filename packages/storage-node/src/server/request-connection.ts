import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';

import { assert, firstBytes, invalidArgument, StoreError } from '@azimuth/common';
import type { InPlaceReader } from '@azimuth/common';
import type { PeerIdentity } from '@azimuth/rpc';

import type { BodySink, ShardReader } from '../store/shard-store';
import type {
  AnswerState,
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
 * KiB, and there is no chunking or pipelining. Anything else ends the connection.
 *
 * C1 The kernel writes a body directly into its target memory (`BodySink.room`). In mode `secure`,
 *    we copy the decrypted bytes there.
 * C2 While reading is paused, the kernel's buffer is the scratch buffer. So a late byte never lands
 *    in a sink's memory, which may already have a new owner.
 * C3 The next request may arrive as soon as the last byte of an answer was passed to the socket,
 *    even before the socket confirms the write.
 */

export interface RequestConnectionOptions {
  /** Identity from the peer's certificate, or null without a certificate. */
  readonly identity: PeerIdentity | null;
  /** Bytes of the connection that have been read before; far fewer than a head may have. */
  readonly firstBytes?: Uint8Array | undefined;
  readonly nowMs: () => number;
  /** Never throws. Must answer or destroy every exchange. */
  readonly onExchange: (exchange: ShardExchange) => void;
  /** Called for each request whose sender has proven its role. */
  readonly onTrusted?: () => void;
  readonly onClosed: () => void;
}

/**
 * Clients drop idle connections after 60 s. The server waits longer, so that a client never sends a
 * request on a connection that the server is closing.
 */
const KEEP_ALIVE_MS = 65_000;
/** Ends a connection if its peer neither sends nor accepts bytes for this time. */
const STALLED_MS = 30_000;
/**
 * The same for a body. A gateway sends nothing until its client has filled a stripe, which takes 17
 * minutes at the lowest rate that it allows. TCP's probes find a dead machine sooner.
 */
const BODY_STALLED_MS = 20 * 60_000;
const PROBE_AFTER_MS = 20_000;
const HEAD_BYTES_MAX = 16 * 1024;
/**
 * If at most this much of a refused body remains, the connection reads and ignores it, and then
 * serves the next request.
 */
const DRAIN_BYTES_MAX = 1024 * 1024;
/**
 * A longer rest is read for this time before the connection closes. Closing with unread bytes may
 * reset the connection before the peer has read the answer.
 */
const DRAIN_MS = 1000;

const HEAD_END = Buffer.from('\r\n\r\n');
const NO_BYTES = Buffer.alloc(0);
const KEEP_ALIVE_LINE = `keep-alive: timeout=${KEEP_ALIVE_MS / 1000}\r\n`;
/** The deadline while the server must act. */
const NEVER_MS = Number.POSITIVE_INFINITY;

export type AnswerFields = Readonly<Record<string, string | number>>;

/** A request and its answer, on a connection or inside this process. */
export interface Exchange extends Pick<
  ShardExchange,
  'isCut' | 'receive' | 'answer' | 'begin' | 'send' | 'destroy'
> {
  /** Offers a whole answer without a copy. Returns false when it must be sent. */
  borrow?(bytes: Uint8Array, reader: Pick<ShardReader, 'lend'>): boolean;
  readonly head: Pick<RequestHead, 'contentLength'>;
}

export class RequestConnection {
  readonly #options: RequestConnectionOptions;
  readonly #socket: Socket;
  /** Buffer for request heads, and for bytes that arrive while no sink has room. */
  readonly #scratch = Buffer.allocUnsafeSlow(HEAD_BYTES_MAX);
  #state: ConnectionState = { kind: 'head', filledBytes: 0 };
  /** Received but not consumed bytes. While there are any, the socket does not read. */
  #pending: Uint8Array = NO_BYTES;
  #isReading = true;
  /**
   * Callbacks of unfinished writes. The socket does not call them after it is destroyed, so
   * `destroy` does.
   */
  readonly #unsent = new Set<() => void>();
  /**
   * Time by which the peer must make progress, by the owner's clock. Infinity while the server must
   * act.
   */
  deadlineMs: number;

  constructor(open: (reader: InPlaceReader) => OpenedSocket, options: RequestConnectionOptions) {
    this.#options = options;
    this.deadlineMs = options.nowMs() + KEEP_ALIVE_MS;
    const { firstBytes: first = NO_BYTES } = options;
    this.#scratch.set(first);
    // The socket takes its first buffer before these bytes are consumed.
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
    // Later, because they may close the connection, which its owner does not know yet.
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

  /** The owner calls this when the deadline has passed. */
  expire(nowMs: number): void {
    const state = this.#state;
    // Only a client that sends on after its last answer may still read that answer.
    if (state.kind === 'skip' && state.isAnswered && state.isLast) this.#end(nowMs);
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
   * Begins the answer. A body that nobody received is skipped if it is short, and ends the
   * connection if it is long. Returns whether the connection closes after this answer.
   */
  beginAnswer(): boolean {
    const state = this.#state;
    if (state.kind === 'closed') return true;
    if (state.kind === 'answer') return state.isLast;
    assert(
      state.kind === 'held' || state.kind === 'skip',
      'the body is received before the answer',
    );
    const isLast = state.isLast || state.missingBytes > DRAIN_BYTES_MAX;
    this.#skip(isLast, state.missingBytes);
    return isLast;
  }

  /**
   * Resolves when the socket has sent the bytes and no longer uses their buffers, or when the
   * connection is closed.
   */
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
      if (isLast) this.#endAnswer();
    });
  }

  // Transitions.

  #enter(state: ConnectionState, deadlineMs: number): void {
    // The owner of a body may close the connection while it takes the bytes.
    if (this.isDestroyed) return;
    this.#state = state;
    this.deadlineMs = deadlineMs;
  }

  #beginExchange(head: RequestHead): void {
    const isLast = !head.canStay;
    const missingBytes = head.contentLength;
    if (missingBytes > 0) this.#enter({ kind: 'held', isLast, missingBytes }, NEVER_MS);
    else this.#enter({ kind: 'answer', isLast }, NEVER_MS);
    this.#options.onExchange(new ShardExchange(this, head));
  }

  #skip(isLast: boolean, missingBytes: number): void {
    const deadlineMs = this.deadlineMs === NEVER_MS ? NEVER_MS : this.#options.nowMs() + STALLED_MS;
    this.#enter({ kind: 'skip', isLast, missingBytes, isAnswered: false }, deadlineMs);
  }

  #endBody({ isLast }: BodyState | SkipState): void {
    this.#enter({ kind: 'answer', isLast }, NEVER_MS);
  }

  #endAnswer(): void {
    const state = this.#state;
    if (state.kind === 'skip') {
      const { isLast, missingBytes } = state;
      const restMs = isLast ? DRAIN_MS : STALLED_MS;
      this.#enter(
        { kind: 'skip', isLast, missingBytes, isAnswered: true },
        this.#options.nowMs() + restMs,
      );
    } else {
      assert(state.kind === 'answer', 'an answer ends once, and after the body was received');
      this.#endExchange(state);
    }
    this.#consume();
  }

  #endExchange({ isLast }: AnswerState | SkipState): void {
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

  // Received bytes.

  /** The buffer that the kernel fills next (C1, C2). */
  #nextBuffer(): Uint8Array {
    const state = this.#state;
    if (state.kind === 'body' && !state.isWaiting) {
      return firstBytes(state.sink.room(), state.missingBytes);
    }
    if (state.kind !== 'head' || state.filledBytes === 0) return this.#scratch;
    return this.#scratch.subarray(state.filledBytes);
  }

  /** Receives bytes in the last `#nextBuffer()`: in the room of a sink, or in `#scratch`. */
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

  /**
   * Consumes as many pending bytes as possible. Resumes the socket when none are left, otherwise
   * pauses it.
   */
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
        const room = firstBytes(state.sink.room(), state.missingBytes);
        const piece = this.#takePending(room.length);
        room.set(piece);
        this.#fill(state, piece.length);
        break;
      }
      case 'skip':
        state.missingBytes -= this.#takePending(state.missingBytes).length;
        if (!state.isLast) this.#expectProgress();
        if (state.missingBytes > 0) break;
        if (state.isAnswered) this.#endExchange(state);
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
    let isRoomAgain: Promise<void> | undefined;
    try {
      isRoomAgain = state.sink.fill(count);
    } catch (error) {
      if (state.missingBytes > 0) this.#skip(state.isLast, state.missingBytes);
      else this.#endBody(state);
      state.reject(error);
      return;
    }
    if (state.missingBytes === 0) {
      this.#endBody(state);
      state.resolve();
    } else if (isRoomAgain !== undefined) {
      state.isWaiting = true;
      this.deadlineMs = NEVER_MS;
      void isRoomAgain.then(() => this.#goOn(state));
    }
  }

  #goOn(state: BodyState): void {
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
    // The bytes after the head all come from this piece, because earlier pieces contained no end of
    // a head. If the piece lies in `scratch`, `set` may just have moved it to the front.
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

  /**
   * Refuses an invalid head and closes the connection, because the end of such a request is
   * unknown.
   */
  #refuseHead(): void {
    this.#skip(true, Number.MAX_SAFE_INTEGER);
    void this.send([answerHead(400, { 'x-azimuth-error': 'INVALID_ARGUMENT' }, true)], true);
  }
}

/** One request and its answer. */
export class ShardExchange {
  readonly head: RequestHead;
  readonly #connection: RequestConnection;
  #isAnswerBegun = false;

  constructor(connection: RequestConnection, head: RequestHead) {
    this.#connection = connection;
    this.head = head;
  }

  get identity(): PeerIdentity | null {
    return this.#connection.identity;
  }

  /** The sender has proven its role, so strangers can no longer displace its connection. */
  trust(): void {
    this.#connection.trust();
  }

  get isAnswerBegun(): boolean {
    return this.#isAnswerBegun;
  }

  /** True when the connection is closed, so nobody can read the answer. */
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

  /** Sends a complete answer. Skips the request body if it was not received. */
  answer(status: number, fields: AnswerFields = {}, body: Uint8Array = NO_BYTES): void {
    // A 204 answer must not have a content-length (RFC 9110, 8.6).
    const length = status === 204 ? {} : { 'content-length': body.length };
    void this.begin(status, { ...fields, ...length }, [body], true);
  }

  /**
   * Sends the head of the answer and the first pieces of its body. `fields` must include
   * `content-length`.
   */
  begin(
    status: number,
    fields: AnswerFields,
    pieces: readonly Uint8Array[],
    isLast: boolean,
  ): Promise<void> {
    assert(!this.#isAnswerBegun, 'a request is answered once');
    this.#isAnswerBegun = true;
    const head = answerHead(status, fields, this.#connection.beginAnswer());
    const filled = pieces.filter((piece) => piece.length > 0);
    return this.#connection.send([head, ...filled], isLast);
  }

  /**
   * Sends more pieces of the body. Resolves when the socket no longer uses their buffers, or when
   * the connection is closed.
   */
  send(pieces: readonly Uint8Array[], isLast: boolean): Promise<void> {
    return this.#connection.send(pieces, isLast);
  }

  /**
   * Closes the connection. The peer sees an incomplete answer, because `content-length` is not
   * reached.
   */
  destroy(): void {
    this.#connection.destroy();
  }
}

function answerHead(status: number, fields: AnswerFields, isLast: boolean): string {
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
  // Only the callback of the last piece matters.
}
