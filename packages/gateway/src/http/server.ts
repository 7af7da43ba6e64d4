import { STATUS_CODES } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';

import { dropHttpConnection, lookUp, PreAuthQueue } from '@azimuth/common';
import type { Listen, Logger, NetworkContext } from '@azimuth/common';
import { errorDocument, S3Error } from '@azimuth/s3-protocol';
import type { S3ErrorCode } from '@azimuth/s3-protocol';

import { createHttpsServer, isTlsSocket, replaceCertificate } from '../adapters/https-server';
import type { ServerCertificate } from '../adapters/https-server';
import { HttpConnection, readDecrypted, readIntoOwnBuffers } from './connections/http-connection';
import type { WireOptions } from './connections/http-connection';
import { lingeringEnd } from './connections/lingering-end';
import type { OpenConnection, OpenConnections } from './connections/open-connections';
import { repairedRequest } from './connections/raw-target';
import type { ParserError } from './connections/raw-target';
import type { ErrorBoundary } from './error-boundary';
import type { RequestIds } from './request-id';

export interface ServerOptions extends NetworkContext {
  /** The connection limiter. All servers in a process share it, as they share file descriptors. */
  readonly connections: OpenConnections;
  readonly logger: Logger;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Binds the server to its port. Defaults to `network.listen`. */
  readonly listen?: Listen;
  /** Time limit for the whole header section of a request, from its first byte. */
  readonly headersTimeoutMs: number;
  readonly keepAliveTimeoutMs: number;
  /** How long requests in flight may continue after `close`. */
  readonly drainMs: number;
  readonly hostId: string;
  readonly requestIds: RequestIds;
  readonly boundary: ErrorBoundary;
  /** The server uses HTTPS with this certificate, and plain HTTP without one. */
  readonly certificate?: ServerCertificate;
}

/** Handles the requests of a server: the pipeline of S3, or the website endpoint. */
export interface RequestHandler {
  /** Serves one request. Rejects only for a bug. */
  serve(
    request: IncomingMessage,
    response: ServerResponse,
    expectsContinue: boolean,
  ): Promise<void>;
  abortAll(): void;
}

export type GatewayServer = Awaited<ReturnType<typeof startGatewayServer>>;

/**
 * Socket read size and high-water mark. With a larger buffer, chunks would wait long enough under
 * backpressure to reach V8's old generation, where only a full GC frees them.
 */
const SOCKET_BUFFER_BYTES = 64 * 1024;
/** Limit for the request line plus headers. S3's 8 KiB header limit (G-13) is checked later. */
const HEADER_BYTES_MAX = 16 * 1024;
/**
 * Limit on pipelined requests per connection, since Node starts all that it reads in one event loop
 * iteration. apt sends 10 at a time, S3 clients one. Excess closes the connection, which clients
 * must expect (RFC 9112, section 9.3.2).
 */
const PIPELINED_MAX = 16;
const CONNECTIONS_CHECK_MS_MAX = 5_000;
/** Limit on connections in lingering close, whose clients are still sending. */
const LINGERING_MAX = 256;
/**
 * Timeout for a lingering close. A client that reads only after sending its whole body must finish
 * in this time to see the rejection.
 */
const LINGERING_MS_MAX = 30_000;
/** Grace period after the drain timeout, for sending error responses to the aborted requests. */
const ABORT_GRACE_MS = 500;

/** Listens for S3 requests and hands them to the handler. */
export async function startGatewayServer(handler: RequestHandler, options: ServerOptions) {
  const { network, clock, certificate, boundary, connections: open } = options;
  const server = createHttpServer(options);
  let isDraining = false;
  let closing: Promise<void> | null = null;
  const serve = (expectsContinue: boolean) => {
    return (request: IncomingMessage, response: ServerResponse): void => {
      const connection = open.of(request.socket);
      if (connection === undefined || connection.isRefused) return;
      if (connection.responses.size >= PIPELINED_MAX) {
        connection.isRefused = true;
        dropHttpConnection(request.socket);
        return;
      }
      keepParsing(request.socket);
      const own = request.socket instanceof HttpConnection ? request.socket : null;
      if (isDraining) response.shouldKeepAlive = false;
      open.beginResponse(connection, response);
      own?.beginResponse(response);
      response.on('finish', () => {
        open.endResponse(connection, response);
        own?.endResponse(response);
        // During a drain, close the connection: keep-alive would delay `close`.
        if (closing !== null) request.socket.destroySoon();
      });
      serveGuarded(handler, { request, response, expectsContinue }, boundary);
    };
  };
  server.on('request', serve(false));
  server.on('checkContinue', serve(true));
  // Ignore unknown `Expect` values, as S3 does.
  server.on('checkExpectation', serve(false));
  const lingering = new PreAuthQueue({
    clientsMax: LINGERING_MAX,
    timeoutMs: LINGERING_MS_MAX,
    clock,
  });
  const wire = { network, clock, lingering, boundary, buffers: open.bodyBuffers };
  const repair = repairOf(server, open, wire);
  server.on('clientError', (error: ParserError, socket: Socket) => {
    if (!repair(error, socket)) refuseMalformed(error, socket, open.of(socket), options);
  });
  server.on('secureConnection', (socket: Socket) => {
    socket.destroySoon = () => lingeringEnd(socket, lingering);
  });
  // Only plain HTTP reads into our own buffers, because TLS decrypts into its own.
  const connections = certificate === undefined ? readIntoOwnBuffers(server, wire) : [];
  limitConnections(server, open);
  const port = await (options.listen ?? network.listen)(server, options);
  guardServer(server, boundary);

  return {
    port,
    get isDraining() {
      return isDraining;
    },
    /** Keeps accepting connections, but closes each after its next response. */
    beginDrain() {
      isDraining = true;
    },
    /** Closes the connections that wait for a request. New ones are still accepted. */
    closeIdle: () => open.closeIdle(),
    /** Sets the TLS certificate for new connections. @throws if the key does not match it */
    setCertificate(renewed: ServerCertificate) {
      replaceCertificate(server, renewed);
    },
    /** Accepts nothing new, gives requests in flight `drainMs` to end, then cuts them off. */
    close() {
      isDraining = true;
      lingering.clear();
      for (const connection of connections) connection.closeIfIdle();
      closing ??= drain(server, open, handler, options);
      return closing;
    },
  };
}

/**
 * Keeps Node from pausing the HTTP parser of a TLS connection, as it does when a request arrives
 * before the previous response has drained. TLS would still deliver its buffered data, and the
 * paused parser would fail with HPE_PAUSED. `PIPELINED_MAX` bounds the queued responses instead.
 */
function keepParsing(socket: Socket): void {
  if (isTlsSocket(socket)) (socket as { _paused?: boolean })._paused = false;
}

/** Runs the handler inside the error boundary, so that a bug closes only this connection. */
function serveGuarded(
  handler: RequestHandler,
  exchange: { request: IncomingMessage; response: ServerResponse; expectsContinue: boolean },
  boundary: ErrorBoundary,
): void {
  const { request, response, expectsContinue } = exchange;
  const { socket } = request;
  const end = (): void => void socket.destroy();
  boundary.guardEvents(request, end);
  boundary.guardEvents(response, end);
  handler.serve(request, response, expectsContinue).catch((error: unknown) => {
    boundary.report('request', error);
    end();
  });
}

/** Guards server and socket event listeners, so that a bug closes only one connection. */
function guardServer(server: Server, boundary: ErrorBoundary): void {
  boundary.guardEvents(server, destroyStreams);
  const guard = (socket: Socket): void => boundary.guardEvents(socket, () => socket.destroy());
  server.on('connection', guard).on('secureConnection', guard);
}

/** Destroys the sockets and requests among a server event's arguments. */
function destroyStreams(values: readonly unknown[]): void {
  for (const value of values) if (value instanceof Readable) value.destroy();
}

/**
 * Returns a `clientError` handler that repairs and serves a request with raw UTF-8 in its target.
 * The handler returns false if the request cannot be repaired.
 */
function repairOf(
  server: Server,
  open: OpenConnections,
  options: Omit<WireOptions, 'serve'>,
): (error: ParserError, socket: Socket) => boolean {
  const [serveHttp] = server.listeners('secureConnection') as ((http: HttpConnection) => void)[];
  const serve = (http: HttpConnection): void => serveHttp?.call(server, http);
  /** Sockets whose malformed request was repaired. Errors from the failed parser are ignored. */
  const repaired = new WeakSet<Socket>();
  return (error, socket) => {
    if (repaired.has(socket)) return true;
    const connection = open.of(socket);
    if (connection === undefined || connection.isRefused) return false;
    if (socket instanceof HttpConnection) return socket.repair(error);
    const request = repairedRequest(error, null);
    if (request === null || !isTlsSocket(socket)) return false;
    repaired.add(socket);
    const last = [...connection.responses].at(-1) ?? null;
    readDecrypted(socket, request, last, { ...options, serve });
    return true;
  };
}

function createHttpServer({
  headersTimeoutMs,
  keepAliveTimeoutMs,
  certificate,
  network,
}: ServerOptions): Server {
  const httpOptions = {
    highWaterMark: SOCKET_BUFFER_BYTES,
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: headersTimeoutMs,
    // Long uploads are allowed. http/incoming-body.ts watches their progress instead.
    requestTimeout: 0,
    keepAliveTimeout: keepAliveTimeoutMs,
    connectionsCheckingInterval: Math.min(CONNECTIONS_CHECK_MS_MAX, headersTimeoutMs),
    noDelay: true,
    // `parseRequestHead` reports a missing Host header, with S3's error code.
    requireHostHeader: false,
    insecureHTTPParser: false,
  };
  const server: Server =
    certificate === undefined
      ? network.createHttpServer(httpOptions)
      : createHttpsServer(httpOptions, certificate);
  // A limit here would silently drop headers, even signed ones.
  server.maxHeadersCount = 0;
  return server;
}

/** Closes connections over the limits, without a response, before any listener sees them. */
function limitConnections(server: Server, open: OpenConnections): void {
  const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    if (!open.admit(socket)) {
      socket.destroy();
      return;
    }
    for (const listener of listeners) listener.call(server, socket);
  });
}

async function drain(
  server: Server,
  open: OpenConnections,
  handler: RequestHandler,
  { drainMs, clock }: ServerOptions,
): Promise<void> {
  let cancelGrace = (): void => undefined;
  const cancelDrain = clock.schedule(drainMs, () => {
    handler.abortAll();
    cancelGrace = clock.schedule(ABORT_GRACE_MS, () => server.closeAllConnections());
  });
  await new Promise((resolve) => server.close(resolve));
  // `server.close` does not wait for sockets that another process accepted and handed over.
  await open.closed();
  cancelDrain();
  cancelGrace();
}

/**
 * Responds to a request that Node's parser rejected, after all earlier pipelined responses.
 * Otherwise the client would match the error to the wrong request.
 */
function refuseMalformed(
  error: ParserError,
  socket: Socket,
  connection: OpenConnection | undefined,
  options: ServerOptions,
): void {
  if (connection?.isRefused === true) return;
  // Send nothing on an unused connection: Go's pool would read it as the next request's response.
  const isUnused = socket.bytesRead === 0;
  if (error.code === 'ECONNRESET' || isUnused || !socket.writable || connection === undefined) {
    socket.destroy();
    return;
  }
  connection.isRefused = true;
  const respond = (): void => writeParseError(error, socket, options);
  const last = [...connection.responses].at(-1);
  if (last === undefined) {
    respond();
  } else if (last.req.complete) {
    last.once('finish', respond);
  } else {
    // The last request's body is malformed. Send the error unless its response has begun.
    const respondToLast = (): void => (last.headersSent ? socket.destroySoon() : respond());
    if (last.socket === null) last.once('socket', respondToLast);
    else respondToLast();
  }
}

/** Writes a raw HTTP error response, since an unparsable request has no `ServerResponse`. */
function writeParseError(
  error: ParserError,
  socket: Socket,
  { hostId, requestIds, logger }: ServerOptions,
): void {
  // The previous response has closed the connection.
  if (!socket.writable) return;
  const s3Error = new S3Error(codeOfParserError(error));
  const { status, code } = s3Error;
  const requestId = requestIds.next();
  logger.debug({ requestId, code, parserCode: error.code }, 'request malformed');
  const document = errorDocument(s3Error, { resource: '', requestId, hostId });
  const allow = status === 405 ? `allow: ${METHODS}\r\n` : '';
  socket.write(
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\ncontent-type: application/xml\r\n` +
      `content-length: ${Buffer.byteLength(document)}\r\nconnection: close\r\n${allow}` +
      `x-amz-request-id: ${requestId}\r\nx-amz-id-2: ${hostId}\r\n\r\n${document}`,
  );
  socket.destroySoon();
}

/** The `Allow` header for an unknown HTTP method: every method that S3 uses. */
const METHODS = 'GET, HEAD, PUT, POST, DELETE, OPTIONS';
/** Matches a well-formed request line with any method, including ones that Node does not know. */
const REQUEST_LINE = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]{1,32} \/[^ \r\n]* HTTP\/1\.[01]\r?\n/;

const CODES_OF_PARSER: Readonly<Record<string, S3ErrorCode>> = {
  HPE_HEADER_OVERFLOW: 'RequestHeaderSectionTooLarge',
  HPE_INVALID_EOF_STATE: 'IncompleteBody',
  ERR_HTTP_REQUEST_TIMEOUT: 'RequestTimeout',
};

function codeOfParserError(error: ParserError): S3ErrorCode {
  const isOtherMethod =
    error.code === 'HPE_INVALID_METHOD' && REQUEST_LINE.test(refusedLine(error));
  if (isOtherMethod) return 'MethodNotAllowed';
  return lookUp(CODES_OF_PARSER, error.code ?? '') ?? 'BadRequest';
}

/** Returns the received text from the start of the line at which the HTTP parser failed. */
function refusedLine({ rawPacket, bytesParsed = 0 }: ParserError): string {
  const packet = rawPacket?.toString('latin1') ?? '';
  return packet.slice(packet.lastIndexOf('\n', bytesParsed) + 1);
}
