import { createHash } from 'node:crypto';

import { requireRecentView } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { isBug } from '@azimuth/common';
import type { ByteSource, Logger } from '@azimuth/common';
import type { RequestHead, RequestNotes, S3Response } from '@azimuth/s3-protocol';

import type { RequestFacts } from '../../access/authorize';
import { ANONYMOUS } from '../../access/principals/principal';
import type { Principal } from '../../access/principals/principal';
import type { Authenticator } from '../../access/signatures/authenticate';
import { parseSignature } from '../../access/signatures/signed-request';
import { queryDocument, queryErrorDocument } from './query-document';
import { QueryError, toQueryError } from './query-error';
import { QueryParameters } from './query-parameters';
import type { QueryService } from './query-service';

/**
 * Maximum request body, which is read before authentication. It fits a role's policies with every
 * character escaped, and web identity tokens.
 */
const BODY_BYTES_MAX = 128 * 1024;

export interface QueryRequest {
  readonly requestId: string;
  readonly head: RequestHead;
  readonly body: ByteSource;
  readonly facts: RequestFacts;
  readonly notes: RequestNotes;
  readonly signal: AbortSignal;
  /** Called when the action is known, for metrics and logs. */
  readonly onAction: (name: string) => void;
  /**
   * Called after authentication, with null for an anonymous caller. It may throw to fail the
   * request, or return a promise to delay it.
   */
  readonly onCaller: (caller: Principal | null) => Promise<void> | undefined;
}

export interface QueryApiOptions {
  readonly authenticator: Authenticator;
  readonly services: readonly QueryService[];
  readonly view: Pick<ClusterView, 'ageMs'>;
  readonly logger: Logger;
}

/** True for an IAM or STS request, which sends a form or URL parameters to `/`. False for S3. */
export function isQueryRequest({ method, bucket, rawPath, query, headers }: RequestHead): boolean {
  if (bucket !== null || rawPath !== '/') return false;
  // This header marks WriteGetObjectResponse, an S3 request that is also sent to `/`.
  if (headers.has('x-amz-request-route')) return false;
  return method === 'POST' || (method === 'GET' && query.has('Action'));
}

/** Serves the AWS query protocol of IAM and STS: verifies signatures, and renders the responses. */
export class QueryApi {
  readonly #options: QueryApiOptions;

  constructor(options: QueryApiOptions) {
    this.#options = options;
  }

  /** Serves one IAM or STS request. Errors become HTTP responses. */
  async serve(request: QueryRequest): Promise<S3Response> {
    let service: QueryService | null = null;
    try {
      const form = await readForm(request);
      const parameters = QueryParameters.parse(form.text);
      service = this.#serviceOf(request.head, parameters);
      const action = parameters.required('Action');
      const handler = service.handlerOf(action);
      if (handler === undefined) {
        const version = parameters.optional('Version') ?? service.version;
        const message = `Could not find operation ${action} for version ${version}`;
        throw new QueryError('InvalidAction', message);
      }
      request.onAction(action);
      request.notes.service = service.name;
      request.notes.parameters = targetsOf(parameters);
      const { authenticator, view } = this.#options;
      const { head, facts, signal } = request;
      const caller = authenticator.authenticateQuery(
        head,
        form.sha256Hex,
        service.name,
        facts.nowMs,
      );
      if (caller === null && !service.unsignedActions.includes(action)) {
        throw new QueryError('MissingAuthenticationToken');
      }
      await request.onCaller(caller);
      // A stale identity cache could miss a new user, or issue a session to a deleted one.
      requireRecentView(view);
      const result = await handler({ parameters, caller: caller ?? ANONYMOUS, facts, signal });
      const document = queryDocument(action, service.namespace, result, request.requestId);
      return { status: 200, headers: TEXT_XML, body: { kind: 'xml', document } };
    } catch (error) {
      return this.#refusal(toQueryError(error), service, request);
    }
  }

  /** Picks IAM or STS by the request's API version or, without one, by its credential scope. */
  #serviceOf(head: RequestHead, parameters: QueryParameters): QueryService {
    const { services } = this.#options;
    const version = parameters.optional('Version');
    const found =
      version === null
        ? services.find(({ name }) => name === scopeServiceOf(head))
        : services.find((each) => each.version === version);
    if (found !== undefined) return found;
    throw new QueryError('InvalidAction', `Could not find a service for version ${version ?? ''}`);
  }

  #refusal(error: QueryError, service: QueryService | null, request: QueryRequest): S3Response {
    const { requestId, signal } = request;
    request.notes.errorCode = error.code;
    const cause = error.cause ?? error;
    if (error.code === 'ServiceFailure' && (isBug(cause) || !signal.aborted)) {
      request.notes.internalError = cause;
    } else if (error.status >= 500 && !signal.aborted) {
      this.#options.logger.warn({ requestId, code: error.code, error: cause }, 'request failed');
    }
    const namespace = service?.namespace ?? this.#options.services[0]?.namespace ?? '';
    const document = queryErrorDocument(error, namespace, requestId);
    const headers = error.status === 503 ? { ...TEXT_XML, 'retry-after': '1' } : TEXT_XML;
    return { status: error.status, headers, body: { kind: 'xml', document } };
  }
}

const TARGETS = [
  'UserName',
  'GroupName',
  'RoleName',
  'RoleArn',
  'RoleSessionName',
  'PolicyName',
  'PolicyArn',
  'AccessKeyId',
];
const TARGET_LENGTH_MAX = 256;

/** The entity names in a request, for the audit trail, with CloudTrail's camelCase keys. */
function targetsOf(parameters: QueryParameters): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    TARGETS.map((name) => [
      name.charAt(0).toLowerCase() + name.slice(1),
      parameters.optional(name)?.slice(0, TARGET_LENGTH_MAX),
    ]),
  );
}

const TEXT_XML = { 'content-type': 'text/xml' };

/** Returns the service that the signature names. It is verified later, for that service. */
function scopeServiceOf(head: RequestHead): string | null {
  const signature = parseSignature(head);
  return signature.kind === 'v4' ? signature.signed.scope.service : null;
}

/** Reads the parameters, from the body of a POST or from the query of a GET. */
export async function readForm({ head, body }: QueryRequest) {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  await body.readInto((chunk) => {
    sizeBytes += chunk.length;
    if (sizeBytes > BODY_BYTES_MAX) throw new QueryError('RequestEntityTooLarge');
    chunks.push(Buffer.from(chunk));
    return undefined;
  });
  const bytes = Buffer.concat(chunks);
  const sha256Hex = createHash('sha256').update(bytes).digest('hex');
  if (head.method === 'GET') {
    const own = head.rawQuery.filter(({ name }) => !name.toLowerCase().startsWith('x-amz-'));
    return { text: own.map(({ name, value }) => `${name}=${value}`).join('&'), bytes, sha256Hex };
  }
  return { text: bytes.toString('utf8'), bytes, sha256Hex };
}
