import type { IncomingMessage, ServerResponse } from 'node:http';

import type { RequestLog } from '@azimuth/admin';
import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';
import type { LeaderWatch } from '@azimuth/cluster-client';
import { hasCode, isBug, LinkedList, noQuorum, StoreError } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { accessOf, ANONYMOUS, isQueryRequest } from '@azimuth/iam';
import type {
  Authenticator,
  Authorizer,
  CredentialName,
  IpRanges,
  Principal,
  QueryApi,
} from '@azimuth/iam';
import type { ServedRequest } from '@azimuth/jobs';
import { REPLICA_HEADER, TAKES_REPLICAS_HEADER } from '@azimuth/records';
import {
  bucketUrlOf,
  checkHeaders,
  errorDocument,
  invalidRequest,
  isOwnRequest,
  parseRequestHead,
  toS3Error,
} from '@azimuth/s3-protocol';
import type { RequestHead, S3Error, S3Response } from '@azimuth/s3-protocol';

import { charged, chargedHeaders } from '../s3/bucket-access';
import { handlePreflight, crossOriginHeaders } from '../s3/headers/cross-origin';
import type { Operation, OperationContext } from '../s3/operation';
import { isRefused } from '../s3/operations';
import type { RefusedOperation } from '../s3/operations';
import type { FormSender, S3Request, SignedForm } from '../s3/request';
import { clientFacts } from './client-facts';
import type { ClientFacts } from './client-facts';
import { bodyStreamOf } from './connections/http-connection';
import type { ErrorBoundary } from './error-boundary';
import {
  attributed,
  canKeepConnection,
  DISCARDED_BODY_BYTES_MAX,
  isS3Control,
  prepareBody,
  resourceOf,
} from './exchange';
import type { Exchange } from './exchange';
import { formSender } from './form-sender';
import { IgnoredHeaders } from './ignored-headers';
import { IncomingBody } from './incoming-body';
import type { MinimumProgress } from './incoming-body';
import { AdmissionTicket } from './limits/admission';
import type { AdmissionControl } from './limits/admission';
import { awaitRecentView } from './limits/await-recent-view';
import { isStuckOnMetadata } from './limits/is-stuck-on-metadata';
import { Listeners } from './limits/listeners';
import { countRejection, logRequest } from './log-request';
import { handleMinioRequest, MINIO_PATH } from './minio-requests';
import type { GatewayHealth } from './minio-requests';
import { concealMissing, requireOperationAccess, requireSameAccess } from './request-access';
import type { AccessAttempt } from './request-access';
import { RequestBatches } from './request-batches';
import { openRequestBody } from './request-body';
import type { RequestIds } from './request-id';
import type { RequestMetrics } from './request-metrics';
import { RequestSpans } from './request-spans';
import { ResponseKeepAlive } from './response-keep-alive';
import { clientGone, endResponse, writeResponse } from './response-writer';
import { notImplemented, routeRequest } from './router';
import { formatPositions, witnessedMetadata } from './witnessed-metadata';

export interface PipelineOptions {
  readonly operations: ReadonlyMap<string, Operation | RefusedOperation>;
  readonly context: OperationContext;
  readonly leaders: Pick<LeaderWatch, 'unresponsiveMs' | 'noteRequests'>;
  readonly authenticator: Authenticator;
  readonly authorizer: Authorizer;
  /** Serves IAM, STS, KMS and the admin API. */
  readonly queryApi: Pick<QueryApi, 'serve'>;
  /** Returns the console URL for a browser that reached S3 at `host`, or null if there is none. */
  readonly consoleUrlOf: (host: string) => string | null;
  readonly health: GatewayHealth;
  readonly requestLog: RequestLog;
  /** Base domains for virtual-hosted-style requests (`bucket.domain`). */
  readonly domains: readonly string[];
  /** Proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` headers are trusted. */
  readonly trustedProxies: IpRanges;
  /** Value of `x-amz-id-2`. It names this gateway and reveals nothing else. */
  readonly hostId: string;
  readonly requestIds: RequestIds;
  readonly admission: AdmissionControl;
  readonly minimumProgress: MinimumProgress;
  /** Adds `x-azimuth-log-positions` to responses, for consistency checkers. */
  readonly tellsLogPositions: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: RequestMetrics;
  readonly boundary: ErrorBoundary;
  readonly onServed: (served: ServedRequest) => void;
}

/**
 * Takes every request through the same steps, once and in this order: id → parse → authenticate →
 * authorize → handle → render → log. Operations know nothing of the other steps.
 */
export class Pipeline {
  readonly #options: PipelineOptions;
  readonly #baseHeaders: Readonly<Record<string, string>>;
  readonly #inFlight = new LinkedList<Exchange>();
  readonly #aborts = new WeakMap<object, AbortController>();
  readonly #admission: AdmissionControl;
  readonly #ignoredHeaders: IgnoredHeaders;
  readonly #listeners = new Listeners();
  readonly #batches: RequestBatches;
  #s3Requests = 0;

  constructor(options: PipelineOptions) {
    this.#options = options;
    this.#batches = new RequestBatches(options.clock);
    this.#admission = options.admission;
    this.#ignoredHeaders = new IgnoredHeaders(options.logger, options.clock);
    this.#baseHeaders = {
      'x-amz-id-2': options.hostId,
      server: 'Azimuth',
      [TAKES_REPLICAS_HEADER]: '1',
    };
  }

  get requestsInFlight(): number {
    return this.#inFlight.size;
  }

  /**
   * True while this gateway is partitioned from the root Raft group's leader, or from another
   * leader that other nodes can reach. Clients should then use another gateway.
   */
  get isCutOff(): boolean {
    return this.#options.context.view.ageMs() > CUT_OFF_AGE_MS || this.#isLeaderUnresponsive;
  }

  get #isLeaderUnresponsive(): boolean {
    return this.#options.leaders.unresponsiveMs() > CUT_OFF_AGE_MS;
  }

  /** Aborts every request in flight and tells the clients to try another gateway. */
  abortAll(): void {
    for (const exchange of this.#inFlight.items()) {
      exchange.abort.abort(new StoreError('UNAVAILABLE', { reason: 'this gateway is stopping' }));
    }
  }

  /**
   * Disconnects S3 requests whose credential was revoked, so that an upload held open with a stolen
   * key cannot commit later. Event streams and admin calls recheck their own access.
   */
  endRevokedRequests(): void {
    const { authenticator, operations } = this.#options;
    for (const { isS3, operation, principal, response } of this.#inFlight.items()) {
      if (!isS3 || !authenticator.isRevoked(principal)) continue;
      const known = operations.get(operation);
      if (known === undefined || isRefused(known) || known.isEndless !== true) response.destroy();
    }
  }

  /** Ends all ListenBucketNotification responses, which would block a graceful shutdown forever. */
  endListeners(): void {
    this.#listeners.close();
  }

  /**
   * While this gateway cannot reach the metadata nodes, aborts stalled requests so that clients
   * fail over. Writes get a longer timeout, because aborting one leaves its outcome unknown. An
   * upload that still receives bytes is never aborted. Returns true if it aborted any request.
   */
  endStuckRequests(): boolean {
    if (!this.isCutOff) return false;
    const nowMs = this.#options.clock.monotonicMs();
    const unresponsiveMs = Math.max(
      this.#options.context.view.ageMs(),
      this.#options.leaders.unresponsiveMs(),
    );
    let hasEnded = false;
    for (const exchange of this.#inFlight.items()) {
      const { request, response, abort, body, notes } = exchange;
      // Exempt admin calls: operators need them in a metadata outage, and they time out anyway.
      if (notes.service === 'admin') continue;
      if (body.receivedBytes !== exchange.progressBytes) {
        exchange.progressBytes = body.receivedBytes;
        exchange.progressMs = nowMs;
      }
      const waitedMs = nowMs - exchange.progressMs;
      const isStuck = !response.headersSent && isStuckOnMetadata(request, waitedMs, unresponsiveMs);
      if (isStuck) abort.abort(noQuorum());
      hasEnded ||= isStuck;
    }
    return hasEnded;
  }

  /** Serves one request. Rejects only for a bug. */
  async serve(
    request: IncomingMessage,
    response: ServerResponse,
    expectsContinue: boolean,
    session?: CredentialName,
  ): Promise<void> {
    const { clock, requestIds, minimumProgress, requestLog } = this.#options;
    const startedMs = clock.monotonicMs();
    const abort = this.#abortOf(request.socket);
    const body = new IncomingBody(bodyStreamOf(request, response), clock, minimumProgress, () => {
      if (expectsContinue) response.writeContinue();
    });
    const requestId = requestIds.next();
    const exchange: Exchange = {
      request,
      response,
      requestId,
      body,
      expectsContinue,
      session,
      spans: requestLog.isTraced ? new RequestSpans(clock) : null,
      abort,
      progressMs: startedMs,
      progressBytes: 0,
      isS3: false,
      operation: 'Unknown',
      head: null,
      positions: this.#options.tellsLogPositions ? [] : null,
      ticket: new AdmissionTicket(this.#admission, abort.signal),
      notes: {},
      client: null,
      principal: ANONYMOUS,
      signature: null,
      result: null,
      respondedMs: startedMs,
      keepAlive: null,
    };
    request.on('error', ignore);
    response.on('error', ignore);
    response.on('close', () => {
      if (!response.writableFinished) abort.abort(clientGone());
    });
    const leave = this.#inFlight.add(exchange);
    this.#options.metrics.inFlight.set(this.#inFlight.size);
    let sentBytes = 0;
    try {
      sentBytes = await this.#respond(exchange);
      if (body.isComplete || !canKeepConnection(exchange)) endResponse(response);
    } catch (error) {
      // The headers are already sent, so only closing the connection can signal the failure.
      response.destroy();
      this.#logFailure(exchange, toS3Error(error));
    } finally {
      // Release the request's permits before draining a rejected body, which may take long.
      leave();
      exchange.ticket.release();
      this.#options.metrics.inFlight.set(this.#inFlight.size);
      if (exchange.isS3) this.#countS3Requests(-1);
      this.#record(exchange, startedMs, sentBytes);
    }
    if (!response.writableEnded && !response.destroyed) await this.#readRest(exchange);
  }

  /** Counts in-flight S3 requests. While there are any, Raft does not enter its idle mode. */
  #countS3Requests(change: 1 | -1): void {
    this.#s3Requests += change;
    this.#options.leaders.noteRequests(this.#s3Requests);
  }

  #record(exchange: Exchange, startedMs: number, sentBytes: number): void {
    const { clock, metrics, logger, boundary, onServed } = this.#options;
    const { request, requestId, response, operation, head, client } = exchange;
    const { principal, signature, notes, result } = exchange;
    const { receivedBytes } = exchange.body;
    const durationMs = clock.monotonicMs() - startedMs;
    const status = response.destroyed ? 0 : response.statusCode;
    if ('internalError' in notes) {
      boundary.report('request', notes.internalError, { requestId, operation });
    }
    metrics.record({ operation, status, durationMs, receivedBytes, sentBytes });
    logger.debug(
      { requestId, operation, status, durationMs, receivedBytes, sentBytes },
      'request served',
    );
    if (head === null || client === null) return;
    const turnAroundMs = exchange.respondedMs - startedMs;
    const served = {
      request,
      requestId,
      head,
      operation,
      principal,
      signature,
      client,
      notes,
      result,
      durationMs,
      turnAroundMs,
      receivedBytes,
      sentBytes,
    };
    onServed(served);
    const outcome = { status, spans: exchange.spans, timeMs: clock.wallMs() };
    logRequest(this.#options.requestLog, served, outcome);
  }

  /**
   * Returns the connection's abort controller, since one per request would be expensive. Sharing is
   * safe because aborting a request also closes its connection.
   */
  #abortOf(connection: object): AbortController {
    const known = this.#aborts.get(connection);
    if (known !== undefined && !known.signal.aborted) return known;
    const abort = this.#options.boundary.createAbortController();
    this.#aborts.set(connection, abort);
    return abort;
  }

  /** Handles the request and sends the response, or an error. Returns the body bytes sent. */
  async #respond(exchange: Exchange): Promise<number> {
    try {
      const result = await this.#handle(exchange);
      return await this.#write(exchange, result);
    } catch (error) {
      if (exchange.response.headersSent && exchange.keepAlive?.hasBegun !== true) throw error;
      // Prefer the abort reason, which is more precise than the errors it causes.
      const { signal } = exchange.abort;
      const s3Error = toS3Error(signal.aborted && !isBug(error) ? signal.reason : error);
      exchange.notes.errorCode = s3Error.code;
      if (s3Error.status >= 500) this.#logFailure(exchange, s3Error);
      if (exchange.response.destroyed) return 0;
      return this.#write(exchange, this.#errorResponse(exchange, s3Error));
    }
  }

  #handle(exchange: Exchange): Promise<S3Response> {
    const { context, domains, clock, trustedProxies } = this.#options;
    const { request } = exchange;
    const { method = '', url = '', rawHeaders } = request;
    const parse = (): RequestHead => parseRequestHead({ method, url, rawHeaders }, domains);
    // Serve the MinIO-style health URLs before admission control, or overload would fail probes.
    const belowMinio = url.startsWith(MINIO_PATH) ? parse() : null;
    const ofMinio = belowMinio && handleMinioRequest(belowMinio, this.#options.health);
    if (ofMinio) {
      exchange.operation = 'Minio';
      return Promise.resolve(ofMinio);
    }
    const head = belowMinio ?? parse();
    // Shed load before doing any work: under overload, a rejection must cost almost nothing.
    if (!isControlPlane(head)) this.#admission.data.requireAny();
    const client = clientFacts(request, head.headers, trustedProxies);
    exchange.head = head;
    exchange.client = client;
    if (method === 'OPTIONS') {
      exchange.operation = 'Preflight';
      exchange.ticket.admit(ANONYMOUS);
      return handlePreflight(head, context.view);
    }
    if (exchange.session !== undefined)
      this.#options.authenticator.vouchFor(head, exchange.session);
    const location =
      isBrowserVisit(head) && this.#options.consoleUrlOf(head.headers.get('host') ?? '');
    if (typeof location === 'string')
      return Promise.resolve({ status: 302, headers: { location } });
    const nowMs = clock.wallMs();
    if (isControlPlane(head)) return this.#handleQuery(exchange, head, client, nowMs);
    exchange.isS3 = true;
    this.#countS3Requests(1);
    const held = awaitRecentView(context, this.#admission.options.congestion.load);
    return (held ?? this.#batches.join()).then(() => this.#handleS3(exchange, head, client, nowMs));
  }

  async #handleS3(
    exchange: Exchange,
    head: RequestHead,
    client: ClientFacts,
    nowMs: number,
  ): Promise<S3Response> {
    const { operations, authenticator, authorizer, domains, clock } = this.#options;
    const { requestId, notes, ticket } = exchange;
    const context = this.#contextOf(exchange);
    const authenticated = await authenticator.authenticate(head, nowMs);
    const operationName = routeRequest(head);
    const operation = operations.get(operationName);
    // Set only after routing, so that only known operation names become metric label values.
    exchange.operation = operationName;
    const { principal, signature } = authenticated;
    exchange.principal = principal;
    exchange.signature = signature;
    const isForm = operationName === 'PostObject' && principal.kind === 'anonymous';
    if (isForm) ticket.awaitSender(exchange.body, client.sourceIp);
    else ticket.admit(principal);
    if (principal.kind !== 'anonymous') await ticket.acquireCpu(operationName);
    const { method, bucket, key, query, rawQuery, headers } = head;
    const { signal } = exchange.abort;
    // Spread last: V8 takes 3 µs to add fields after a spread, and almost nothing before one.
    const facts = { nowMs, headers, query, signature, ...client };
    const attempt = { operation: operationName, head, principal, facts, signal };
    const { bucketRecord, decision } = await requireOperationAccess(attempt, authorizer, context);
    if (!isForm) ticket.useBucket(bucketRecord);
    if (!isForm && principal.kind === 'anonymous') await ticket.acquireCpu(operationName);
    if (operation === undefined) throw notImplemented(operationName, null);
    if (isRefused(operation)) throw notImplemented(operationName, operation.reason);
    if (operation.takesReplicas !== true && headers.has(REPLICA_HEADER))
      throw invalidRequest(`${operationName} does not accept ${REPLICA_HEADER}`);
    for (const name of checkHeaders(operationName, headers)) this.#noteIgnored(name, principal);

    const authenticateForm = (form: SignedForm): FormSender => {
      const sender = formSender(form, { ...this.#options, facts });
      exchange.principal = sender.principal;
      ticket.admit(sender.principal);
      ticket.useBucket(bucketRecord);
      return sender;
    };
    const body = openRequestBody(headers, authenticated, exchange.body);
    const access = accessOf(authorizer, principal, facts, this.#options.clock);
    const s3Request: S3Request = {
      requestId,
      method,
      bucket,
      key,
      query,
      rawQuery,
      headers,
      principal,
      access,
      bucketRecord,
      decision,
      authenticateForm,
      sourceIp: client.sourceIp,
      isSecure: client.isSecure,
      bucketUrl: bucketUrlOf(head, client.isSecure, domains),
      body: await prepareBody(operation, body, exchange),
      notes,
      signal,
      keepAlive: async (early, delayMs) => {
        const base = await this.#headersOf(exchange);
        const all = { ...base, ...chargedHeaders(bucketRecord, s3Request), ...early };
        exchange.keepAlive = new ResponseKeepAlive(exchange.response, all, delayMs, clock);
      },
    };
    return this.#run(operation, s3Request, { exchange, attempt, context });
  }

  async #run(
    operation: Operation,
    s3Request: S3Request,
    {
      exchange,
      attempt,
      context,
    }: { exchange: Exchange; attempt: AccessAttempt; context: OperationContext },
  ): Promise<S3Response> {
    exchange.spans?.admit();
    try {
      let result = await operation.handle(s3Request, attributed(context, exchange, s3Request));
      if (operation.isEndless === true) result = this.#guard(result, exchange, attempt, s3Request);
      return charged(result, s3Request);
    } catch (error) {
      throw await concealMissing(error, attempt, s3Request.access, s3Request.bucketRecord);
    } finally {
      exchange.keepAlive?.stop();
    }
  }

  #guard(
    result: S3Response,
    { ticket, abort }: Exchange,
    attempt: AccessAttempt,
    { bucketRecord }: S3Request,
  ): S3Response {
    const requireAccess = () => requireSameAccess(attempt, bucketRecord, this.#options);
    return this.#listeners.guard(result, { sender: ticket.sender, abort, requireAccess });
  }

  #noteIgnored(name: string, { accountId }: Principal): void {
    this.#options.metrics.ignoredHeaders.inc();
    this.#ignoredHeaders.note(name, accountId);
  }

  #contextOf({ positions, ticket, spans }: Exchange): OperationContext {
    const metered = ticket.meter(this.#options.context);
    const context = spans?.watch(metered) ?? metered;
    if (positions === null) return context;
    const metadata = witnessedMetadata(context.metadata, (position) => positions.push(position));
    return { ...context, metadata };
  }

  /** Serves an IAM, STS, KMS or admin API request, whose signature covers a small body. */
  #handleQuery(
    exchange: Exchange,
    head: RequestHead,
    client: ClientFacts,
    nowMs: number,
  ): Promise<S3Response> {
    const { requestId, body, abort, ticket } = exchange;
    const { query, headers } = head;
    ticket.awaitSender(body, client.sourceIp, 'control');
    return this.#options.queryApi.serve({
      requestId,
      head,
      body: ticket.sliced(body, client.sourceIp),
      facts: { nowMs, headers, query, signature: null, ...client },
      notes: exchange.notes,
      signal: abort.signal,
      onAction: (name) => {
        exchange.operation = name;
      },
      onCaller: (caller) => {
        exchange.principal = caller ?? ANONYMOUS;
        ticket.admitControl(exchange.principal);
        return ticket.acquireCpu();
      },
    });
  }

  /** Returns the headers common to success and error responses: ids, server and CORS. */
  async #headersOf({ requestId, head, abort }: Exchange): Promise<Record<string, string>> {
    const { view } = this.#options.context;
    return {
      'x-amz-request-id': requestId,
      ...this.#baseHeaders,
      ...(head?.headers.has('origin') === true
        ? await crossOriginHeaders(head, view, abort.signal)
        : {}),
    };
  }

  async #write(exchange: Exchange, result: S3Response): Promise<number> {
    const { request, response, body, ticket, keepAlive } = exchange;
    const { clock } = this.#options;
    ticket.releaseCpu();
    exchange.result = result;
    exchange.respondedMs = clock.monotonicMs();
    if (keepAlive?.hasBegun === true) return keepAlive.finish(result);
    const baseHeaders = await this.#headersOf(exchange);
    const { positions } = exchange;
    if (positions !== null && positions.length > 0) {
      baseHeaders['x-azimuth-log-positions'] = formatPositions(positions);
    }
    if (this.#shouldFailOver(result.status) || (!body.isComplete && !canKeepConnection(exchange))) {
      baseHeaders['connection'] = 'close';
    }
    const isHead = request.method === 'HEAD';
    return writeResponse(response, result, { isHead, baseHeaders, clock, ticket });
  }

  /**
   * Whether to close the connection, so that the client moves to another gateway. That applies:
   * - after any response if a Raft leader is unresponsive, as requests for its keys would stall;
   * - after a 503 if we are cut off from the metadata nodes, as a retry here would fail too.
   */
  #shouldFailOver(status: number): boolean {
    return this.#isLeaderUnresponsive || (status === 503 && this.isCutOff);
  }

  #errorResponse(exchange: Exchange, error: S3Error): S3Response {
    const { status } = error;
    // The client may have signed for the wrong region. It reads the right one from a header (G-2).
    const needsRegion = exchange.head?.bucket != null && (status === 400 || status === 403);
    const region = { 'x-amz-bucket-region': this.#options.context.region };
    const headers = needsRegion ? { ...error.headers, ...region } : error.headers;
    if (exchange.request.method === 'HEAD' || status === 304) return { status, headers };
    const document = errorDocument(error, {
      resource: resourceOf(exchange),
      requestId: exchange.requestId,
      hostId: this.#options.hostId,
      isControl: isS3Control(exchange),
    });
    return { status, headers, body: { kind: 'xml', document } };
  }

  /** Drains a rejected request's body to reuse the connection, or closes it if that fails. */
  async #readRest({ request, response, body, client }: Exchange): Promise<void> {
    response.flushHeaders();
    const endWait = this.#admission.awaitBody(body, client?.sourceIp ?? '');
    const isRead = await body.discard(DISCARDED_BODY_BYTES_MAX);
    endWait();
    endResponse(response);
    if (!isRead) request.socket.destroySoon();
  }

  #logFailure(exchange: Exchange, error: S3Error): void {
    const { logger } = this.#options;
    const { requestId, operation } = exchange;
    const cause = error.cause ?? error;
    const fields = { requestId, operation, code: error.code, error: cause };
    const { signal } = exchange.abort;
    if (signal.aborted && hasCode(signal.reason, 'CANCELLED') && !isBug(cause)) {
      logger.debug(fields, 'request abandoned');
    } else if (error.code === 'InternalError') {
      exchange.notes.internalError = cause;
    } else if (hasCode(cause, 'OVERLOADED')) {
      logger.warn({ requestId, operation, ...cause.detail }, 'request refused');
      countRejection(this.#options, cause);
    } else {
      logger.warn(fields, 'request failed');
    }
  }
}

export function ignore(): void {
  // Stream errors are handled through the `close` event that follows them.
}

/** True if a browser opened the endpoint's root URL. No S3 client requests HTML. */
function isBrowserVisit({ method, rawPath, bucket, rawQuery, headers }: RequestHead): boolean {
  if (bucket !== null || rawPath !== '/' || method !== 'GET' || rawQuery.length > 0) return false;
  return !headers.has('authorization') && headers.get('accept')?.includes('text/html') === true;
}

/** True for IAM, STS, KMS and the admin API. */
function isControlPlane(head: RequestHead): boolean {
  return isQueryRequest(head) || isOwnRequest(head);
}
