import { Buffer } from 'node:buffer';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';

import { assert } from '@azimuth/common';
import type { Clock, Network, PreAuthQueue } from '@azimuth/common';

import { isTlsSocket } from '../../adapters/https-server';
import type { ErrorBoundary } from '../error-boundary';
import type { BodyBuffers } from './body-buffers';
import { repairedRequest } from './raw-target';
import type { ParserError } from './raw-target';
import { WireBody } from './wire-body';

/** Size of one read of a request head, or of a body that goes through the HTTP parser. */
const HEAD_BUFFER_BYTES = 64 * 1024;
/** Smaller bodies stay in the parser, because most of them arrive with their heads. */
const WIRE_BODY_BYTES_MIN = 128 * 1024;
const STREAM_BUFFER_BYTES = 64 * 1024;
/** Time between two `100 Continue` probes of a client that has ended its side. */
const PROBE_INTERVAL_MS = 500;

/** One buffer serves every connection, because heads are copied out before the next read. */
const headBuffer = Buffer.allocUnsafeSlow(HEAD_BUFFER_BYTES);

/**
 * Where the bytes of a connection go.
 *
 * - `http`: to Node's parser.
 * - `body`: past the parser, to the body whose head it has parsed.
 * - `held`: the body is complete, but its answer is not sent. New bytes wait.
 * - `idle`: the answer is sent, and nothing more has arrived.
 * - `repaired`: a repaired request waits for the answers to earlier requests. We do not read.
 * - `ending`: we have ended our side. New bytes are dropped until the client ends its side.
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
      /** The client has ended its side. It gets the answer, and the connection ends. */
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

export interface WireOptions {
  readonly network: Network;
  readonly buffers: BodyBuffers;
  readonly clock: Clock;
  readonly boundary: ErrorBoundary;
  /** Holds connections that we have ended while the client may still be sending. */
  readonly lingering: PreAuthQueue;
  /** Starts HTTP: at once, and again after a body that the parser has not seen. */
  readonly serve: (http: HttpConnection) => void;
}

/**
 * An accepted TCP connection that is read into our own buffers. Node allocates a new buffer outside
 * of its heap for every read of a socket and for every piece of a body. It marks the whole heap for
 * every 64 MiB of them (`docs/decisions/0009-bodies-past-the-http-parser.md`).
 *
 * Node's HTTP server sees an `HttpConnection` instead of the socket, and parses every head as
 * strictly as ever. Three rules keep the two in step:
 *
 * H1: a body leaves the parser only when the parser has been given every byte that was read, and
 *     only with the length that the parser itself found in the head: no transfer coding.
 * H2: we never ask the socket for more bytes than such a body still needs.
 * H3: a parser that has not seen the end of a body gets no more bytes. After the answer, the next
 *     request gets a new `HttpConnection`, or the connection ends.
 *
 * A client may end its side after the request and wait for the answer. To TCP that looks the same
 * as a client that has left, until we send something. So we send `100 Continue`, which every client
 * of HTTP/1.1 ignores (RFC 9110, section 15.2). If the client has left, its system answers with a
 * reset, the next write fails, and we stop working for it.
 */
export class WireConnection {
  readonly #socket: Socket;
  readonly #options: WireOptions;
  #phase: Phase = { kind: 'idle' };
  /** A body that may leave the parser. Its head has been parsed. */
  #candidate: WireBody | null = null;
  #isStopped = false;
  /** Held until the response to its body is sent. */
  #bodyBuffer: Buffer | null = null;
  #cancelProbe = (): void => undefined;

  /**
   * @param accepted loses its handle to this connection. If one is destroyed, so is the other. A
   *   `TLSSocket` keeps its handle, but loses its parser.
   * @param begun bytes that were read already.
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

  /** Closes the connection if it waits for a request after a body that bypassed the parser. */
  closeIfIdle(): void {
    if (this.#phase.kind === 'idle') this.#socket.destroy();
  }

  /**
   * Waits for the client to end its side after we have ended ours. Closing now would reset the
   * connection, and a client that has not read the last answer yet would lose it (RFC 9112, section
   * 9.6).
   */
  linger(http: HttpConnection): void {
    if (this.#socket.readableEnded || this.#socket.destroyed) {
      http.destroy();
      return;
    }
    this.#phase = { kind: 'ending', http };
    const leave = this.#options.lingering.enter(() => http.destroy(), http.remoteAddress);
    this.#socket.once('close', leave);
    this.readOn();
  }

  /**
   * Gives a repaired request to a new parser, after the parser of `http` has refused it.
   *
   * @param last the last answer that is not sent yet. The request waits for it.
   */
  beginAgain(http: HttpConnection, request: Buffer, last: ServerResponse | null): void {
    const begin = (): void => {
      if (!http.writable) return;
      http.retire();
      this.#begin().deliver(request);
      this.readOn();
    };
    if (last === null) {
      begin();
    } else {
      this.#phase = { kind: 'repaired', http };
      last.once('finish', begin);
    }
  }

  /** Announces the body of a new request. It may leave the parser. */
  announce(body: WireBody): void {
    // TLS decrypts into its own buffers.
    if (!isTlsSocket(this.#socket)) this.#candidate = body;
  }

  /** Continues to read, unless the current body is paused. */
  readOn(): void {
    const phase = this.#phase;
    const isUnwanted =
      phase.kind === 'repaired' || (phase.kind === 'body' && !phase.body.isFlowing);
    if (!this.#isStopped || isUnwanted || this.#socket.destroyed) return;
    this.#isStopped = false;
    this.#socket.resume();
  }

  /**
   * Call this when the answer to the body's request is sent. Returns false when the connection
   * cannot serve another request: it still holds the rest of the body, or the client has ended its
   * side.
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
    // Node's parser measures the time for a head from its own start, so start it with a byte.
    if (phase.early !== null) this.#begin().push(phase.early);
    this.readOn();
    return true;
  }

  #nextBuffer(): Uint8Array {
    if (this.#phase.kind !== 'body') return headBuffer;
    const { body, buffer } = this.#phase;
    return body.missingBytes < buffer.length ? buffer.subarray(0, body.missingBytes) : buffer;
  }

  /** Returns whether to read on. */
  #receive(count: number, bytes: Uint8Array): boolean {
    const phase = this.#phase;
    if (phase.kind === 'body') {
      assert(bytes.buffer === phase.buffer.buffer, 'bytes of a body are in its buffer');
      return this.#receiveBody(phase, count);
    }
    if (phase.kind === 'ending') return true;
    const copy = Buffer.from(bytes.subarray(0, count));
    if (phase.kind === 'held') {
      assert(phase.early === null, 'a connection was read on while it waited for an answer');
      phase.early = copy;
      return false;
    }
    const http = phase.kind === 'http' ? phase.http : this.#begin();
    const wantsMore = http.deliver(copy);
    if (this.#phase.kind === 'repaired') return false;
    return this.#leaveParser() ?? wantsMore;
  }

  #receiveBody({ http, body, buffer }: BodyPhase, count: number): boolean {
    const isLast = count === body.missingBytes;
    // Read a little more after the last byte: only a read shows that the client has left.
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
    // Clears the timeout of the wait between two requests.
    http.setTimeout(0);
    this.#options.serve(http);
    return http;
  }

  /**
   * Lets the announced body leave the parser if it can. Returns whether to read on, or null when no
   * body has left. Call it only after a read, so that the next read uses the buffer of the body.
   */
  #leaveParser(): boolean | null {
    const body = this.#candidate;
    if (body === null || this.#phase.kind !== 'http') return null;
    const { http } = this.#phase;
    // H1: the parser must first parse the bytes that it has paused on.
    if (http.readableLength > 0) return null;
    this.#candidate = null;
    if (!body.leaveParser()) return null;
    const buffer = this.#options.buffers.take();
    this.#bodyBuffer = buffer;
    this.#phase = { kind: 'body', http, body, buffer };
    body.passOn();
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
        // The whole request has arrived, but the parser would call it incomplete.
        phase.isHalfClosed = true;
        this.#probe(http);
        return;
      }
      if (http.hasWholeRequest) this.#probe(http);
      http.push(null);
      // Node pauses `http` while a body is not read. It holds no bytes, so let it end.
      if (phase.kind === 'body') http.resume();
    });
  }

  #probe(http: HttpConnection): void {
    if (!http.sayContinue()) return;
    this.#cancelProbe = this.#options.clock.schedule(PROBE_INTERVAL_MS, () => this.#probe(http));
  }
}

type WriteCallback = (error?: Error | null) => void;

/** Takes the place of the socket in Node's HTTP server. */
export class HttpConnection extends Duplex {
  readonly wire: WireConnection;
  readonly #socket: Socket;
  #isRetired = false;
  /** The last answer that has begun and not ended. */
  #answer: ServerResponse | null = null;
  /** The bytes of a head that has not arrived completely. Most heads arrive in one piece. */
  #head: Buffer | null = null;

  constructor(wire: WireConnection, socket: Socket) {
    super({
      allowHalfOpen: true,
      // Pass heads on as strings instead of converting them to buffers.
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

  /** True and a version such as `TLSv1.3`, as for a `TLSSocket`, when a TLS connection is below. */
  get encrypted(): boolean {
    return isTlsSocket(this.#socket);
  }

  getCipher(): { readonly name?: string } {
    return isTlsSocket(this.#socket) ? this.#socket.getCipher() : {};
  }

  getProtocol(): string | null {
    return isTlsSocket(this.#socket) ? this.#socket.getProtocol() : null;
  }

  /** Call this when a request was emitted. Its answer is the current one until `endAnswer`. */
  beginAnswer(answer: ServerResponse): void {
    this.#answer = answer;
    this.#head = null;
  }

  endAnswer(answer: ServerResponse): void {
    if (this.#answer === answer) this.#answer = null;
  }

  get hasWholeRequest(): boolean {
    return this.#answer?.req.complete === true;
  }

  /**
   * Sends `100 Continue` if the client may get it now: not within a final answer, and not while an
   * earlier answer is unfinished. Returns false when there is nobody to send it to: no request is
   * left, or the client speaks HTTP/1.0.
   */
  sayContinue(): boolean {
    const answer = this.#answer;
    if (answer === null || this.destroyed || answer.req.httpVersion !== '1.1') return false;
    const isNext = answer.socket !== null && !answer.headersSent;
    if (isNext) answer.writeContinue();
    return true;
  }

  setTimeout(timeoutMs: number): this {
    this.#socket.setTimeout(timeoutMs);
    return this;
  }

  /** Node's HTTP server calls this after the last answer. We end our side when all is written. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.wire.linger(this);
    else this.once('finish', () => this.wire.linger(this));
  }

  /** Bytes that wait here because the client has not read the earlier ones yet. */
  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  /** Repairs the request that the parser refused. Returns false when that is not possible. */
  repair(error: ParserError): boolean {
    const request = repairedRequest(error, this.#head);
    if (request === null) return false;
    this.wire.beginAgain(this, request, this.#answer);
    return true;
  }

  /** Ends this connection for Node's HTTP server, but keeps the socket open. */
  retire(): void {
    this.#isRetired = true;
    this.destroy();
  }

  /** Like `push`, but gives the bytes directly to a waiting parser, to save the stream's queue. */
  deliver(bytes: Buffer): boolean {
    if (this.readableFlowing !== true || this.readableLength > 0) return this.push(bytes);
    this.emit('data', bytes);
    // The parser has emitted a request if its head is complete.
    if (this.#answer === null) {
      this.#head = this.#head === null ? bytes : Buffer.concat([this.#head, bytes]);
    }
    return true;
  }

  override _read(): void {
    this.wire.readOn();
  }

  // The socket queues the answers. This stream only handles its own end and destruction.

  override cork(): void {
    this.#socket.cork();
  }

  override uncork(): void {
    // `ServerResponse.end` sets our own count to 1. If that stayed, Node would never cork again.
    super.uncork();
    this.#socket.uncork();
  }

  override write(
    chunk: string | Uint8Array,
    encoding?: BufferEncoding | WriteCallback,
    callback?: WriteCallback,
  ): boolean {
    const onWritten = typeof encoding === 'function' ? encoding : callback;
    const name = typeof encoding === 'string' ? encoding : undefined;
    if (this.writable && !this.#isRetired) return this.#socket.write(chunk, name, onWritten);
    // The base class refuses the write with the usual error of a stream.
    return super.write(chunk, name ?? 'utf8', onWritten);
  }

  /** Writes the chunk that was passed to `end`. */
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
 * Puts a `WireConnection` over a TLS connection whose parser has refused a request.
 *
 * @param last the last answer that is not sent yet. The repaired request waits for it.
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
  // The bytes that arrive until then stay in the socket.
  socket.removeAllListeners('data');
  socket.on('readable', ignore);
  last.once('finish', begin);
}

function ignore(): void {
  // Nothing to do.
}

/** Puts a `WireConnection` under every connection of a server. Returns the set of open ones. */
export function readIntoOwnBuffers(
  server: Server,
  options: Omit<WireOptions, 'serve'>,
): ReadonlySet<WireConnection> {
  // `createServer` has no such option. A client that has ended its side still gets its answer.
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
 * Returns the stream of a request's body. It is a `WireBody` when the body is large and the request
 * came through an `HttpConnection`, else the request itself. Call it as soon as the request is
 * emitted.
 */
export function bodyStreamOf(
  request: IncomingMessage,
  response: { once(event: 'finish', listener: () => void): unknown },
): IncomingMessage | WireBody {
  const connection: unknown = request.socket;
  const { 'content-length': contentLength, 'transfer-encoding': coding, upgrade } = request.headers;
  // A number of 15 digits is exact, and every limit of S3 is far lower.
  if (contentLength === undefined || !/^\d{1,15}$/.test(contentLength)) return request;
  const sizeBytes = Number(contentLength);
  if (sizeBytes < WIRE_BODY_BYTES_MIN || coding !== undefined || upgrade !== undefined) {
    return request;
  }
  if (!(connection instanceof HttpConnection)) return request;
  const { wire } = connection;
  const body = new WireBody(request, sizeBytes, () => wire.readOn());
  wire.announce(body);
  response.once('finish', () => {
    // A connection that is ending serves no other request.
    if (connection.destroyed || connection.writableEnded) return;
    if (!wire.endBody(body)) connection.destroy();
  });
  return body;
}

/** Reads a TLS connection that Node's parser has read until now. */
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
