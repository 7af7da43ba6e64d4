import { STATUS_CODES } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';

import { dropHttpConnection, lookUp, PreAuthQueue } from '@azimuth/common';
import type { Clock, Listen, Logger, Network } from '@azimuth/common';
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

export interface ServerOptions {
  /** All servers of a process share these limits, because they share its descriptors. */
  readonly connections: OpenConnections;
  readonly logger: Logger;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly network: Network;
  /** Default: that of `network`. */
  readonly listen?: Listen;
  /** Time limit for the whole header section of a request, from its first byte. */
  readonly headersTimeoutMs: number;
  readonly keepAliveTimeoutMs: number;
  /** How long requests in flight may continue after `close`. */
  readonly drainMs: number;
  readonly hostId: string;
  readonly requestIds: RequestIds;
  readonly clock: Clock;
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
  /** Aborts every request in flight. */
  abortAll(): void;
}

export type GatewayServer = Awaited<ReturnType<typeof startGatewayServer>>;

/**
 * Size of one read of the socket, and the most that we buffer. Further chunks that wait while a
 * body waits for the network would outlive the young generation. Their memory then returns only
 * when the whole heap is marked.
 */
const SOCKET_BUFFER_BYTES = 64 * 1024;
/**
 * Limit for request line and headers. The 8 KiB of G-13 for headers alone are checked by the parser
 * of the request head.
 */
const HEADER_BYTES_MAX = 16 * 1024;
/**
 * Requests of one connection that wait for their answers. Node begins each one that it reads, and
 * all in one round of the event loop. apt sends 10 at a time, and S3 clients one. A client must
 * expect a close (RFC 9112, section 9.3.2).
 */
const PIPELINED_MAX = 16;
const CONNECTIONS_CHECK_MS_MAX = 5_000;
/** How many ended connections may wait while their clients are still sending. */
const LINGERING_MAX = 256;
/**
 * How long such a connection may wait. A client sees the answer to a refused body only if it can
 * send the body in this time.
 */
const LINGERING_MS_MAX = 30_000;
/** Time after the drain for the error answers to the aborted requests. */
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
      if (connection.answers.size >= PIPELINED_MAX) {
        connection.isRefused = true;
        dropHttpConnection(request.socket);
        return;
      }
      keepParsing(request.socket);
      const own = request.socket instanceof HttpConnection ? request.socket : null;
      if (isDraining) response.shouldKeepAlive = false;
      open.beginAnswer(connection, response);
      own?.beginAnswer(response);
      response.on('finish', () => {
        open.endAnswer(connection, response);
        own?.endAnswer(response);
        // During a drain, end the connection: a kept one would delay `close`.
        if (closing !== null) request.socket.destroySoon();
      });
      serveGuarded(handler, { request, response, expectsContinue }, boundary);
    };
  };
  server.on('request', serve(false));
  server.on('checkContinue', serve(true));
  // Clients send unusual expectations. S3 serves such requests as if there were none.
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
  // TLS decrypts into its own buffers.
  const connections = certificate === undefined ? readIntoOwnBuffers(server, wire) : [];
  limitConnections(server, open);
  const port = await (options.listen ?? network.listen)(server, options);
  guardServer(server, boundary);

  return {
    port,
    /** True from the first call of `beginDrain` or `close`. */
    get isDraining() {
      return isDraining;
    },
    /** Still accepts connections, but ends each of them after its next answer. */
    beginDrain() {
      isDraining = true;
    },
    /** Closes the connections that wait for a request. New ones are still accepted. */
    closeIdle: () => open.closeIdle(),
    /** Applies to new connections. @throws when key and certificate do not fit. */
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
 * Keeps Node from pausing the parser of a TLS connection. Node does that when a request arrives
 * before the last response has drained, which on a busy server needs no pipelining. TLS still
 * delivers the records that it has read, and the paused parser rejects them (HPE_PAUSED).
 * `PIPELINED_MAX` bounds the queued responses instead, and reading the request resumes the socket.
 */
function keepParsing(socket: Socket): void {
  if (isTlsSocket(socket)) (socket as { _paused?: boolean })._paused = false;
}

/** A bug in the handler, or in a listener of its request, ends only this connection. */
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

/** A bug in a listener of the server, or of one of its sockets, ends only that connection. */
function guardServer(server: Server, boundary: ErrorBoundary): void {
  boundary.guardEvents(server, destroyStreams);
  const guard = (socket: Socket): void => boundary.guardEvents(socket, () => socket.destroy());
  server.on('connection', guard).on('secureConnection', guard);
}

/** Ends the sockets and requests among the values of an event of the server. */
function destroyStreams(values: readonly unknown[]): void {
  for (const value of values) if (value instanceof Readable) value.destroy();
}

/**
 * Returns a function that repairs a request that Node's parser refused, and serves it. The function
 * returns false when that is not possible.
 */
function repairOf(
  server: Server,
  open: OpenConnections,
  options: Omit<WireOptions, 'serve'>,
): (error: ParserError, socket: Socket) => boolean {
  const [serveHttp] = server.listeners('secureConnection') as ((http: HttpConnection) => void)[];
  const serve = (http: HttpConnection): void => serveHttp?.call(server, http);
  /** Node still knows the parsers that refused their requests, and reports a time-out for each. */
  const repaired = new WeakSet<Socket>();
  return (error, socket) => {
    if (repaired.has(socket)) return true;
    const connection = open.of(socket);
    if (connection === undefined || connection.isRefused) return false;
    if (socket instanceof HttpConnection) return socket.repair(error);
    const request = repairedRequest(error, null);
    if (request === null || !isTlsSocket(socket)) return false;
    repaired.add(socket);
    const last = [...connection.answers].at(-1) ?? null;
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
    // The parser of the request head reports a missing Host, with the error that S3 uses.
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

/**
 * Checks the limits before any listener sees the connection. A connection above the limits is
 * closed without an answer.
 */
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
  // A server does not wait for connections that it has not accepted itself.
  await open.closed();
  cancelDrain();
  cancelGrace();
}

/**
 * Answers a request that Node's parser refused, but only after the answers to earlier requests. If
 * it overtook one of them, the client would take it for that answer.
 */
function refuseMalformed(
  error: ParserError,
  socket: Socket,
  connection: OpenConnection | undefined,
  options: ServerOptions,
): void {
  // These bytes belong to what was refused already.
  if (connection?.isRefused === true) return;
  // Go's pool keeps spare connections. Its next request would take our timeout for its answer.
  const isUnused = socket.bytesRead === 0;
  if (error.code === 'ECONNRESET' || isUnused || !socket.writable || connection === undefined) {
    socket.destroy();
    return;
  }
  connection.isRefused = true;
  const answer = (): void => answerMalformed(error, socket, options);
  const last = [...connection.answers].at(-1);
  if (last === undefined) {
    answer();
  } else if (last.req.complete) {
    last.once('finish', answer);
  } else {
    // The fault is in the body of the last request, so answer that request, unless its answer has
    // already begun.
    const answerLast = (): void => (last.headersSent ? socket.destroySoon() : answer());
    if (last.socket === null) last.once('socket', answerLast);
    else answerLast();
  }
}

/** Writes an error answer to the socket, because there is no request object to answer. */
function answerMalformed(
  error: ParserError,
  socket: Socket,
  { hostId, requestIds, logger }: ServerOptions,
): void {
  // The previous answer was the last one on this connection.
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

/** Methods of S3. The router knows which of them a resource allows. */
const METHODS = 'GET, HEAD, PUT, POST, DELETE, OPTIONS';
/** A request line whose method the parser does not know. */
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

/** Returns the refused line. The packet may begin with a valid request. */
function refusedLine({ rawPacket, bytesParsed = 0 }: ParserError): string {
  const packet = rawPacket?.toString('latin1') ?? '';
  return packet.slice(packet.lastIndexOf('\n', bytesParsed) + 1);
}
