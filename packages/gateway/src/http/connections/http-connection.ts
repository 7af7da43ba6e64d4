import { Buffer } from 'node:buffer';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';

import { assert } from '@azimuth/common';
import type { NetworkContext, PreAuthQueue } from '@azimuth/common';

import { isTlsSocket } from '../../adapters/https-server';
import type { ErrorBoundary } from '../error-boundary';
import type { BodyBuffers } from './body-buffers';
import { repairedRequest } from './raw-target';
import type { ParserError } from './raw-target';
import { WireBody } from './wire-body';

/** Size of one read of a request head, or of a body that goes through the HTTP parser. */
const HEAD_BUFFER_BYTES = 64 * 1024;
/** Smallest body that bypasses the HTTP parser. Smaller ones mostly arrive with their headers. */
const WIRE_BODY_BYTES_MIN = 128 * 1024;
const STREAM_BUFFER_BYTES = 64 * 1024;
/** How often `100 Continue` is sent after a client's FIN, to detect if it has fully closed. */
const PROBE_INTERVAL_MS = 500;

/** All connections share this buffer: its bytes are copied out before the next read. */
const headBuffer = Buffer.allocUnsafeSlow(HEAD_BUFFER_BYTES);

/**
 * The connection state, which decides where incoming bytes go.
 *
 * - `http`: to Node's parser.
 * - `body`: directly to the request body, bypassing the parser.
 * - `held`: the body is complete, but the response is not sent. New bytes wait.
 * - `idle`: the response is sent, and nothing more has arrived.
 * - `repaired`: a request whose raw UTF-8 URL we escaped awaits earlier responses. Reading pauses.
 * - `ending`: we have half-closed. New bytes are dropped until the client closes too.
 */
type Phase =
  | { readonly kind: 'http'; readonly http: HttpConnection }
  | BodyPhase
  | {
      readonly kind: 'held';
      readonly http: HttpConnection;
      readonly body: WireBody;
      readonly buffer: Buffer;
      early: Buffer | null;
      /** The client has half-closed, so the connection closes after the response. */
      isHalfClosed: boolean;
    }
  | { readonly kind: 'idle' }
  | { readonly kind: 'repaired'; readonly http: HttpConnection }
  | { readonly kind: 'ending'; readonly http: HttpConnection };

interface BodyPhase {
  readonly kind: 'body';
  readonly http: HttpConnection;
  readonly body: WireBody;
  readonly buffer: Buffer;
}

export interface WireOptions extends NetworkContext {
  readonly buffers: BodyBuffers;
  readonly boundary: ErrorBoundary;
  /** Bounds the connections in lingering close, whose clients may still be sending. */
  readonly lingering: PreAuthQueue;
  /** Attaches Node's HTTP parser: on accept, and again after each body that bypassed it. */
  readonly serve: (http: HttpConnection) => void;
}

/**
 * An accepted TCP connection that is read into reusable buffers. Node would allocate an off-heap
 * buffer for every socket read and body chunk, and run a full GC mark for every 64 MiB of them
 * (`docs/decisions/0009-bodies-past-the-http-parser.md`).
 *
 * Node's HTTP server sees an `HttpConnection` instead of the socket, and still parses every request
 * head strictly. Three invariants keep the two in sync:
 *
 * H1 A body bypasses the parser only once the parser has been given every byte read so far, and
 *    only with the Content-Length that the parser itself found: no transfer coding.
 * H2 We never read more bytes from the socket than such a body still needs.
 * H3 A parser that has not seen the end of a body gets no more bytes. After the response, the next
 *    request gets a new `HttpConnection`, or the connection closes.
 *
 * A client may half-close after its request and wait for the response. Until we send something, TCP
 * cannot tell that from a disconnect. So we probe with `100 Continue`, which every HTTP/1.1 client
 * ignores (RFC 9110, section 15.2). If the client is gone, its kernel sends a reset, the next write
 * fails, and the request is aborted.
 */
export class WireConnection {
  readonly #socket: Socket;
  readonly #options: WireOptions;
  #phase: Phase = { kind: 'idle' };
  /** A request body that may bypass Node's HTTP parser, starting with the next socket read. */
  #candidate: WireBody | null = null;
  #isStopped = false;
  /** The current body's read buffer, held until the response is sent. */
  #bodyBuffer: Buffer | null = null;
  #cancelProbe = (): void => undefined;

  /**
   * @param accepted the socket to take over. Destroying it or this connection destroys both.
   * @param begun bytes already read from the socket.
   */
  constructor(accepted: Socket, options: WireOptions, begun?: Buffer) {
    this.#options = options;
    const callback = (count: number, bytes: Uint8Array): boolean => {
      try {
        this.#isStopped = !this.#receive(count, bytes);
      } catch (error) {
        options.boundary.report('connection', error);
        this.#isStopped = true;
        this.#socket.destroy();
      }
      return !this.#isStopped;
    };
    this.#socket = isTlsSocket(accepted)
      ? takeFromParser(accepted, callback)
      : options.network.readInPlace(accepted, { buffer: () => this.#nextBuffer(), callback });
    options.boundary.guardEvents(this.#socket, () => this.#socket.destroy());
    this.#socket.on('error', (error) => this.#end((http) => http.destroy(error)));
    this.#socket.on('drain', () => this.#end((http) => http.emit('drain')));
    this.#socket.on('end', () => this.#onEnd());
    this.#socket.on('timeout', () => this.#end((http) => http.emit('timeout')));
    this.#socket.on('close', () => {
      this.#cancelProbe();
      if (this.#bodyBuffer !== null) options.buffers.discard(this.#bodyBuffer);
      this.#bodyBuffer = null;
      this.#end((http) => http.destroy());
      accepted.destroy();
    });
    accepted.once('close', () => this.#socket.destroy());
    const http = this.#begin();
    if (begun !== undefined) http.deliver(begun);
  }

  /** Closes the connection if it is between requests and detached from Node's HTTP server. */
  closeIfIdle(): void {
    if (this.#phase.kind === 'idle') this.#socket.destroy();
  }

  /**
   * Lingering close: waits for the client's FIN after ours. Closing now would reset the connection,
   * and could discard a response that the client has not read yet (RFC 9112, section 9.6).
   */
  linger(http: HttpConnection): void {
    if (this.#socket.readableEnded || this.#socket.destroyed) {
      http.destroy();
      return;
    }
    this.#phase = { kind: 'ending', http };
    const leave = this.#options.lingering.enter(() => http.destroy(), http.remoteAddress);
    this.#socket.once('close', leave);
    this.resumeReading();
  }

  /**
   * Retries a request with a new HTTP parser, after the raw UTF-8 in its URL was percent-encoded.
   *
   * @param last an earlier request's response, which must be sent first.
   */
  reparse(http: HttpConnection, request: Buffer, last: ServerResponse | null): void {
    const begin = (): void => {
      if (!http.writable) return;
      http.retire();
      this.#begin().deliver(request);
      this.resumeReading();
    };
    if (last === null) {
      begin();
    } else {
      this.#phase = { kind: 'repaired', http };
      last.once('finish', begin);
    }
  }

  /** Registers a request body that may be read straight from the socket, without Node's parser. */
  announce(body: WireBody): void {
    // Bypassing the HTTP parser needs plain TCP: a TLS socket decrypts into its own buffers.
    if (!isTlsSocket(this.#socket)) this.#candidate = body;
  }

  /** Continues to read, unless the current body is paused. */
  resumeReading(): void {
    const phase = this.#phase;
    const isUnwanted =
      phase.kind === 'repaired' || (phase.kind === 'body' && !phase.body.isFlowing);
    if (!this.#isStopped || isUnwanted || this.#socket.destroyed) return;
    this.#isStopped = false;
    this.#socket.resume();
  }

  /**
   * Releases a request body once its response is sent. Returns false if the connection cannot be
   * reused, because part of the body is unread or the client has half-closed.
   */
  endBody(body: WireBody): boolean {
    if (this.#candidate === body) this.#candidate = null;
    const phase = this.#phase;
    if (!('body' in phase) || phase.body !== body) return true;
    if (phase.kind === 'body') return false;
    if (this.#bodyBuffer !== null) this.#options.buffers.release(this.#bodyBuffer);
    this.#bodyBuffer = null;
    if (phase.isHalfClosed) return false;
    phase.http.retire();
    this.#phase = { kind: 'idle' };
    // Create the next request's parser only once bytes have arrived: it starts the headers timeout.
    if (phase.early !== null) this.#begin().push(phase.early);
    this.resumeReading();
    return true;
  }

  #nextBuffer(): Uint8Array {
    if (this.#phase.kind !== 'body') return headBuffer;
    const { body, buffer } = this.#phase;
    return body.missingBytes < buffer.length ? buffer.subarray(0, body.missingBytes) : buffer;
  }

  #receive(count: number, bytes: Uint8Array): boolean {
    const phase = this.#phase;
    if (phase.kind === 'body') {
      assert(bytes.buffer === phase.buffer.buffer, 'bytes of a body are in its buffer');
      return this.#receiveBody(phase, count);
    }
    if (phase.kind === 'ending') return true;
    const copy = Buffer.from(bytes.subarray(0, count));
    if (phase.kind === 'held') {
      assert(phase.early === null, 'a connection was read while it waited for a response');
      phase.early = copy;
      return false;
    }
    const http = phase.kind === 'http' ? phase.http : this.#begin();
    const wantsMore = http.deliver(copy);
    if (this.#phase.kind === 'repaired') return false;
    return this.#bypassParser() ?? wantsMore;
  }

  #receiveBody({ http, body, buffer }: BodyPhase, count: number): boolean {
    const isLast = count === body.missingBytes;
    // Keep reading after the last body byte, because only a read detects a disconnect.
    if (isLast) {
      this.#phase = { kind: 'held', http, body, buffer, early: null, isHalfClosed: false };
    }
    body.take(buffer.subarray(0, count));
    return isLast || body.isFlowing;
  }

  #begin(): HttpConnection {
    const http = new HttpConnection(this, this.#socket);
    this.#options.boundary.guardEvents(http, () => this.#socket.destroy());
    this.#phase = { kind: 'http', http };
    http.setTimeout(0);
    this.#options.serve(http);
    return http;
  }

  /**
   * Tries to read the rest of the request body without Node's HTTP parser. Returns null if it
   * cannot, else whether to keep reading. Call it only right after a socket read, because only then
   * can the buffer for the next read be changed.
   */
  #bypassParser(): boolean | null {
    const body = this.#candidate;
    if (body === null || this.#phase.kind !== 'http') return null;
    const { http } = this.#phase;
    // Read the body straight from the socket only once the HTTP parser has drained its input (H1).
    if (http.readableLength > 0) return null;
    this.#candidate = null;
    if (!body.bypassParser()) return null;
    const buffer = this.#options.buffers.take();
    this.#bodyBuffer = buffer;
    this.#phase = { kind: 'body', http, body, buffer };
    body.emitPending();
    return body.isFlowing;
  }

  #end(end: (http: HttpConnection) => void): void {
    if (this.#phase.kind === 'idle') this.#socket.destroy();
    else end(this.#phase.http);
  }

  #onEnd(): void {
    const phase = this.#phase;
    this.#end((http) => {
      if (phase.kind === 'ending') {
        http.destroy();
        return;
      }
      if (phase.kind === 'held') {
        // Hide the FIN from the HTTP parser: the body bypassed it, so it would report truncation.
        phase.isHalfClosed = true;
        this.#probe(http);
        return;
      }
      if (http.hasCompleteRequest) this.#probe(http);
      http.push(null);
      // Node's HTTP server has paused this stream, which must flow again to emit `end`.
      if (phase.kind === 'body') http.resume();
    });
  }

  #probe(http: HttpConnection): void {
    if (!http.sendContinue()) return;
    this.#cancelProbe = this.#options.clock.schedule(PROBE_INTERVAL_MS, () => this.#probe(http));
  }
}

type WriteCallback = (error?: Error | null) => void;

/** The stream that Node's HTTP server uses in place of the real socket. */
export class HttpConnection extends Duplex {
  readonly wire: WireConnection;
  readonly #socket: Socket;
  #isRetired = false;
  /** The most recent response, while it is unfinished. */
  #response: ServerResponse | null = null;
  /** The request line and headers received so far, while they are incomplete. */
  #head: Buffer | null = null;

  constructor(wire: WireConnection, socket: Socket) {
    super({
      allowHalfOpen: true,
      // Pass response headers to the socket as strings, without converting them to buffers.
      decodeStrings: false,
      readableHighWaterMark: STREAM_BUFFER_BYTES,
      writableHighWaterMark: STREAM_BUFFER_BYTES,
    });
    this.wire = wire;
    this.#socket = socket;
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort;
  }

  get localPort(): number | undefined {
    return this.#socket.localPort;
  }

  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  get bytesWritten(): number {
    return this.#socket.bytesWritten;
  }

  /** True if the underlying socket uses TLS. Mirrors `TLSSocket.encrypted`. */
  get encrypted(): boolean {
    return isTlsSocket(this.#socket);
  }

  getCipher(): { readonly name?: string } {
    return isTlsSocket(this.#socket) ? this.#socket.getCipher() : {};
  }

  getProtocol(): string | null {
    return isTlsSocket(this.#socket) ? this.#socket.getProtocol() : null;
  }

  /** Makes `response` the current response. Call it when the parser emits a request. */
  beginResponse(response: ServerResponse): void {
    this.#response = response;
    this.#head = null;
  }

  endResponse(response: ServerResponse): void {
    if (this.#response === response) this.#response = null;
  }

  get hasCompleteRequest(): boolean {
    return this.#response?.req.complete === true;
  }

  /**
   * Sends `100 Continue`, unless the final response has begun or an earlier one is unfinished.
   * Returns false if no request is pending or the client speaks HTTP/1.0.
   */
  sendContinue(): boolean {
    const response = this.#response;
    if (response === null || this.destroyed || response.req.httpVersion !== '1.1') return false;
    const isNext = response.socket !== null && !response.headersSent;
    if (isNext) response.writeContinue();
    return true;
  }

  setTimeout(timeoutMs: number): this {
    this.#socket.setTimeout(timeoutMs);
    return this;
  }

  /** Flushes and half-closes. Node's HTTP server calls this after the last response. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.wire.linger(this);
    else this.once('finish', () => this.wire.linger(this));
  }

  /** Bytes queued in the socket's write buffer because the client has not read earlier ones. */
  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  /** Reparses a request rejected for raw UTF-8 in its URL, now escaped. False if it cannot. */
  repair(error: ParserError): boolean {
    const request = repairedRequest(error, this.#head);
    if (request === null) return false;
    this.wire.reparse(this, request, this.#response);
    return true;
  }

  /** Destroys the stream that Node's HTTP server sees, but keeps the underlying socket open. */
  retire(): void {
    this.#isRetired = true;
    this.destroy();
  }

  /** Like `push`, but bypasses the stream's buffer when the HTTP parser is ready for the bytes. */
  deliver(bytes: Buffer): boolean {
    if (this.readableFlowing !== true || this.readableLength > 0) return this.push(bytes);
    this.emit('data', bytes);
    // Keep an incomplete request head, to escape and reparse it if its URL has raw UTF-8.
    if (this.#response === null) {
      this.#head = this.#head === null ? bytes : Buffer.concat([this.#head, bytes]);
    }
    return true;
  }

  override _read(): void {
    this.wire.resumeReading();
  }

  // Cork the real socket only once, however deeply calls nest. `ServerResponse.end` resets only
  // this stream's cork count, so nested corks on the socket would never be undone.

  override cork(): void {
    if (this.writableCorked === 0) this.#socket.cork();
    super.cork();
  }

  override uncork(): void {
    super.uncork();
    if (this.writableCorked === 0) this.#socket.uncork();
  }

  override write(
    chunk: string | Uint8Array,
    encoding?: BufferEncoding | WriteCallback,
    callback?: WriteCallback,
  ): boolean {
    const onWritten = typeof encoding === 'function' ? encoding : callback;
    const name = typeof encoding === 'string' ? encoding : undefined;
    if (this.writable && !this.#isRetired) return this.#socket.write(chunk, name, onWritten);
    // This stream has closed, so let the base class raise the usual write error.
    return super.write(chunk, name ?? 'utf8', onWritten);
  }

  override _write(
    chunk: string | Uint8Array,
    encoding: BufferEncoding,
    callback: WriteCallback,
  ): void {
    this.#socket.write(chunk, encoding, callback);
  }

  override _final(callback: WriteCallback): void {
    this.#socket.end(callback);
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    if (!this.#isRetired) this.#socket.destroy();
    callback(error);
  }
}

/**
 * Takes over reading a TLS socket, to parse again a `request` that Node's HTTP parser rejected.
 *
 * @param last the last response still pending on this socket. Parsing waits until it is sent.
 */
export function readDecrypted(
  socket: TLSSocket,
  request: Buffer,
  last: ServerResponse | null,
  options: WireOptions,
): void {
  const begin = (): void => {
    socket.off('readable', ignore);
    if (socket.writable) new WireConnection(socket, options, request);
  };
  if (last === null) {
    begin();
    return;
  }
  // Leave incoming bytes buffered in the socket until the last response finishes.
  socket.removeAllListeners('data');
  socket.on('readable', ignore);
  last.once('finish', begin);
}

function ignore(): void {
  // A `readable` listener that reads nothing keeps the socket paused.
}

/**
 * Wraps each socket of `server` in a `WireConnection`, which reads large bodies into our own
 * buffers, bypassing Node's HTTP parser. Returns the live set of open connections.
 */
export function readIntoOwnBuffers(
  server: Server,
  options: Omit<WireOptions, 'serve'>,
): ReadonlySet<WireConnection> {
  // Let half-closed clients receive their response. `createServer` has no option for this.
  (server as Server & { httpAllowHalfOpen: boolean }).httpAllowHalfOpen = true;
  const [serveHttp] = server.listeners('connection') as ((http: HttpConnection) => void)[];
  assert(serveHttp !== undefined, 'the HTTP server takes connections');
  const connections = new Set<WireConnection>();
  server.removeAllListeners('connection');
  server.on('connection', (accepted: Socket) => {
    // A socket that a worker gets from its main process does not have the server's options.
    accepted.allowHalfOpen = true;
    const serve = (http: HttpConnection): void => serveHttp.call(server, http);
    const connection = new WireConnection(accepted, { ...options, serve });
    connections.add(connection);
    accepted.once('close', () => connections.delete(connection));
  });
  return connections;
}

/**
 * Returns a request's body stream: for a large body on an `HttpConnection`, a `WireBody` that
 * bypasses the HTTP parser, or else the request itself. Call it as soon as the request is emitted.
 */
export function bodyStreamOf(
  request: IncomingMessage,
  response: { once(event: 'finish', listener: () => void): unknown },
): IncomingMessage | WireBody {
  const connection: unknown = request.socket;
  const { 'content-length': contentLength, 'transfer-encoding': coding, upgrade } = request.headers;
  // Leave lengths of over 15 digits to Node's parser, because `Number` could round them.
  if (contentLength === undefined || !/^\d{1,15}$/.test(contentLength)) return request;
  const sizeBytes = Number(contentLength);
  if (sizeBytes < WIRE_BODY_BYTES_MIN || coding !== undefined || upgrade !== undefined) {
    return request;
  }
  if (!(connection instanceof HttpConnection)) return request;
  const { wire } = connection;
  const body = new WireBody(request, sizeBytes, () => wire.resumeReading());
  wire.announce(body);
  response.once('finish', () => {
    if (connection.destroyed || connection.writableEnded) return;
    if (!wire.endBody(body)) connection.destroy();
  });
  return body;
}

/** Detaches a TLS socket from Node's HTTP parser, and passes its data to `receive` instead. */
function takeFromParser(
  socket: TLSSocket,
  receive: (count: number, bytes: Uint8Array) => boolean,
): TLSSocket {
  socket.removeAllListeners('data');
  socket.on('data', (bytes: Buffer) => {
    if (!receive(bytes.length, bytes)) socket.pause();
  });
  return socket;
}
