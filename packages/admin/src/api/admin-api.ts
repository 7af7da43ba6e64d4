import { requireRecentView } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import {
  FairSemaphore,
  invalidArgument,
  isBug,
  offAbort,
  onAbort,
  schedulerOf,
  StoreError,
} from '@azimuth/common';
import type { BackgroundTask, ByteSink, Clock, Siblings, StoreErrorCode } from '@azimuth/common';
import { controlSenderOf, NO_BUCKET, readForm, toQueryError } from '@azimuth/iam';
import type { Authenticator, Authorizer, Principal, QueryRequest } from '@azimuth/iam';
import { parseStrictJson } from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

import type { ClusterAccess } from '../cluster-access';
import { PEER_PATH, respondToPeer } from '../gateways/gateway-peers';
import { shareRequestLog } from '../gateways/peer-queries';
import type { QueryWorkers } from '../gateways/peer-queries';
import type { RequestLog } from '../gateways/request-log';
import { callOperation, OPERATIONS } from '../operations';
import type { CallOptions, OperationName } from '../operations';
import { openApiDocument } from './openapi';
import { ADMIN_PATH, HEARTBEAT_MS, STREAM_TYPE } from './protocol';
import type { Refusal, ResponseLine } from './protocol';
import { trailParameters } from './trail-parameters';
import { writeJson } from './write-json';

const CALLS_MAX = 128;

const STATUSES: Readonly<Partial<Record<StoreErrorCode, number>>> = {
  UNAUTHENTICATED: 403,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  BUCKET_NOT_FOUND: 404,
  KEY_NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  PRECONDITION_FAILED: 409,
  INTERNAL: 500,
};

export interface AdminApiOptions {
  readonly authenticator: Authenticator;
  readonly authorizer: Authorizer;
  /** The account of the cluster's root credentials. No other account has any admin permission. */
  readonly operatorAccountId: string;
  /** Cluster access for the operations. Null on a gateway without an admin TLS certificate. */
  readonly cluster: ClusterAccess | null;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly requests: RequestLog;
  readonly siblings: Siblings;
}

/** An authenticated and authorized admin call. */
interface Permitted {
  readonly run: (options: CallOptions<unknown>) => Promise<unknown>;
  /** Repeats the authorization. @throws if the key or permission was removed meanwhile */
  readonly checkAgain: () => Promise<void>;
}

/** Serves the admin operations on a gateway's S3 port. Errors become HTTP responses. */
export class AdminApi {
  readonly #options: AdminApiOptions;
  readonly #calls = new FairSemaphore({
    name: 'adminCalls',
    permits: CALLS_MAX,
    share: 1 / 2,
  });
  readonly #queryWorkers: QueryWorkers;
  readonly #task: BackgroundTask;
  #openApi: string | undefined;

  constructor(options: AdminApiOptions) {
    this.#options = options;
    this.#task = schedulerOf(options.clock).background('admin-responses');
    this.#queryWorkers = shareRequestLog(options.requests, options.siblings);
  }

  async serve(request: QueryRequest): Promise<S3Response> {
    const { head, notes, signal } = request;
    notes.service = 'admin';
    try {
      if (head.method === 'POST' && head.rawPath === PEER_PATH)
        return await this.#servePeer(request);
      if (head.method === 'GET' && head.rawPath === `${ADMIN_PATH}openapi.json`) {
        await request.onCaller(null);
        return textResponse(200, (this.#openApi ??= JSON.stringify(openApiDocument())));
      }
      const call = await this.#admit(request);
      if (head.headers.get('accept')?.includes(STREAM_TYPE) !== true)
        return this.#resultResponse(await this.#watch(call, signal));
      const write = (sink: ByteSink): Promise<void> => this.#stream(call, request, sink);
      // Disable proxy buffering, which would delay the progress lines.
      const headers = { 'content-type': STREAM_TYPE, 'x-accel-buffering': 'no' };
      return { status: 200, headers, body: { kind: 'stream', write } };
    } catch (error) {
      const refusal = refusalOf(error, request);
      const status = STATUSES[refusal.code] ?? (refusal.isRetryable ? 503 : 400);
      return textResponse(status, JSON.stringify({ error: wireForm(refusal) }));
    }
  }

  #resultResponse(result: unknown): S3Response {
    const write = (sink: ByteSink): Promise<void> => writeJson({ result }, sink, this.#task);
    return {
      status: 200,
      headers: { 'content-type': 'application/json' },
      body: { kind: 'stream', write },
    };
  }

  async #servePeer(request: QueryRequest): Promise<S3Response> {
    const { cluster } = this.#options;
    const { text } = await readForm(request);
    const response =
      cluster?.rootKey &&
      (await respondToPeer(this.#queryWorkers, cluster.rootKey, text, request.facts.nowMs));
    if (response == null) throw new StoreError('PERMISSION_DENIED');
    return textResponse(200, response, 'text/plain');
  }

  async #admit(request: QueryRequest): Promise<Permitted> {
    const { authenticator, cluster, view, clock } = this.#options;
    const { head, facts, notes } = request;
    const { bytes, sha256Hex } = await readForm(request);
    const authenticate = (): Principal => {
      const found = authenticator.authenticateQuery(head, sha256Hex, 's3', facts.nowMs);
      if (found !== null && (found.session?.expiresMs ?? Infinity) > clock.wallMs()) return found;
      const reason = found === null ? 'the request is not signed' : 'the session has expired';
      throw new StoreError('UNAUTHENTICATED', { reason });
    };
    const principal = authenticate();
    const name = head.rawPath.startsWith(ADMIN_PATH) ? head.rawPath.slice(ADMIN_PATH.length) : '';
    const operation = head.method === 'POST' ? OPERATIONS.get(name) : undefined;
    await request.onCaller(principal);
    if (operation === undefined) {
      const hint = `POST to one of the paths in ${ADMIN_PATH}openapi.json`;
      throw new StoreError('NOT_FOUND', { reason: 'there is no such operation', hint });
    }
    request.onAction(name);
    notes.isReadOnly = operation.isReadOnly;
    // A stale IAM cache may still accept a deleted access key. Only operations that must work
    // without a quorum take that risk.
    if (operation.needsQuorum) requireRecentView(view);
    await this.#authorize(principal, operation.action, facts);
    // Reject URL parameters: silently ignoring `?dryRun` would run the operation for real.
    if (head.rawQuery.length > 0) throw invalidArgument('the input belongs in the body, as JSON');
    const input = bytes.length === 0 ? {} : parseStrictJson(bytes);
    if (input === undefined) throw invalidArgument('the body is not valid JSON, or repeats a name');
    notes.parameters = trailParameters(input);
    if (operation.needsLocalCaller === true)
      throw invalidArgument(`${name} needs the cluster secret`, 'run it on a server, with --data');
    if (cluster === null)
      throw invalidArgument('this gateway has no admin identity', 'set its adminTlsDirectory');
    return {
      run: async (options) => {
        const release = this.#calls.acquireOrThrow(controlSenderOf(principal));
        return callOperation(cluster, name as OperationName, input as never, options).finally(
          release,
        );
      },
      checkAgain: async () =>
        this.#authorize(authenticate(), operation.action, { ...facts, nowMs: clock.wallMs() }),
    };
  }

  async #authorize(principal: Principal, action: string, facts: QueryRequest['facts']) {
    const { authorizer, operatorAccountId } = this.#options;
    const isOperator = principal.accountId === operatorAccountId;
    const target = { ...NO_BUCKET, arn: '*' };
    if (isOperator && (await authorizer.isAllowed({ principal, action, target, facts }))) return;
    throw new StoreError('PERMISSION_DENIED', {
      reason: `${principal.arn} is not authorized to perform ${action}`,
      hint: isOperator
        ? 'attach the policy AzimuthOperator, or AzimuthReadOnlyOperator for reads'
        : "only identities in the account of the cluster's root key can be operators",
    });
  }

  async #stream(call: Permitted, request: QueryRequest, sink: ByteSink): Promise<void> {
    const send = async (line: ResponseLine): Promise<void> =>
      sink(Buffer.from(`${JSON.stringify(line)}\n`));
    const last = await this.#watch(call, request.signal, send).then(
      (result) => ({ result }),
      (error: unknown) => ({ error: wireForm(refusalOf(error, request)) }),
    );
    // Keep-alive messages have stopped by now, so none can land in the middle of this JSON.
    await writeJson(last, sink, this.#task);
  }

  /** Runs a call, periodically sending keep-alives and rechecking the caller's permission. */
  async #watch(call: Permitted, signal: AbortSignal, send?: (line: ResponseLine) => Promise<void>) {
    const ended = new AbortController();
    const end = (reason: unknown): void => ended.abort(reason);
    const leave = (): void => end(signal.reason);
    onAbort(signal, leave);
    const beat = async (): Promise<void> => {
      for (;;) {
        await send?.({});
        await this.#options.clock.sleep(HEARTBEAT_MS, ended.signal);
        await call.checkAgain();
      }
    };
    const beating = beat().catch(end);
    const onProgress = (progress: readonly unknown[]) =>
      progress.length === 0 ? undefined : send?.({ progress });
    try {
      return await call.run({ signal: ended.signal, onProgress, isRemote: true });
    } finally {
      offAbort(signal, leave);
      end(new StoreError('CANCELLED'));
      await beating;
    }
  }
}

function textResponse(status: number, text: string, contentType = 'application/json'): S3Response {
  return { status, headers: {}, body: { kind: 'text', contentType, text } };
}

function wireForm({ code, detail }: StoreError): Refusal {
  return { code, detail };
}

/** Converts an error for the response, and notes it for the log and the audit trail. */
function refusalOf(error: unknown, { notes }: QueryRequest): StoreError {
  const refusal = asStoreError(error);
  if (refusal.code === 'INTERNAL' && isBug(error)) notes.internalError = error;
  notes.errorCode = refusal.code;
  return refusal;
}

function asStoreError(error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  const { status, code, message: reason } = toQueryError(error);
  if (status === 403 || code === 'IncompleteSignature')
    return new StoreError('UNAUTHENTICATED', { reason });
  return status < 500
    ? invalidArgument(reason)
    : new StoreError(status === 503 ? 'OVERLOADED' : 'INTERNAL');
}
