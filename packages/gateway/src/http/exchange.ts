import type { IncomingMessage, ServerResponse } from 'node:http';

import type { CredentialName, Principal, SignatureFacts } from '@azimuth/iam';
import { namesItsEvents } from '@azimuth/jobs';
import type { EventRequest } from '@azimuth/records';
import { notificationOf } from '@azimuth/s3-protocol';
import type { RequestHead, RequestNotes, S3Response } from '@azimuth/s3-protocol';

import type { Operation, OperationContext } from '../s3/operation';
import type { RequestBody, S3Request } from '../s3/request';
import { tooLong } from '../s3/request-document';
import type { ClientFacts } from './client-facts';
import type { IncomingBody } from './incoming-body';
import type { AdmissionTicket } from './limits/admission';
import { limitedSource } from './request-body';
import type { RequestSpans } from './request-spans';
import type { ResponseKeepAlive } from './response-keep-alive';
import { attributedMetadata } from './witnessed-metadata';
import type { LogPosition } from './witnessed-metadata';

/** Largest body for an operation that needs none. It is read, verified and dropped. */
const IGNORED_BODY_BYTES_MAX = 64 * 1024;
/** How many body bytes of a rejected request are drained to keep its connection reusable. */
export const DISCARDED_BODY_BYTES_MAX = 256 * 1024;

/** The state of one request and its response in the pipeline. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly requestId: string;
  readonly body: IncomingBody;
  readonly expectsContinue: boolean;
  /** The console session's credential, which replaces a signature. Undefined for other clients. */
  readonly session: CredentialName | undefined;
  /** Timing spans of this request. Null unless a request trace is active. */
  readonly spans: RequestSpans | null;
  readonly abort: AbortController;
  /** When `endStuckRequests` last saw the body advance. Initially the request's start time. */
  progressMs: number;
  progressBytes: number;
  isS3: boolean;
  operation: string;
  head: RequestHead | null;
  /** Raft log positions of this request's metadata calls, if the response is to report them. */
  readonly positions: LogPosition[] | null;
  readonly ticket: AdmissionTicket;
  readonly notes: RequestNotes;
  client: ClientFacts | null;
  principal: Principal;
  signature: SignatureFacts | null;
  result: S3Response | null;
  respondedMs: number;
  keepAlive: ResponseKeepAlive | null;
}

/**
 * Returns a context that records the requester and S3 operation in bucket events, if the bucket has
 * notification rules or the operation has its own event name, like `ObjectCreated:Copy`.
 */
export function attributed(
  context: OperationContext,
  exchange: Exchange,
  { bucketRecord, requestId, sourceIp }: S3Request,
): OperationContext {
  const { operation } = exchange;
  if (bucketRecord === null) return context;
  if (notificationOf(bucketRecord) === null && !namesItsEvents(operation)) return context;
  // Lazy, because a POST form's principal is known only after its fields are parsed.
  const origin = (): EventRequest => ({
    operation,
    requestId,
    sourceIp,
    principalId: exchange.principal.userId,
  });
  return { ...context, metadata: attributedMetadata(context.metadata, origin) };
}

/** Applies the operation's body size limit. If it takes no body, verifies and discards any. */
export async function prepareBody(
  operation: Operation,
  body: RequestBody,
  { ticket, client }: Exchange,
): Promise<RequestBody> {
  if (body.sizeBytes === 0) return body;
  const sliced = ticket.sliced(body.source, client?.sourceIp ?? '');
  if (operation.isStreamed === true) return { ...body, source: sliced };
  const bytesMax = operation.documentBytesMax ?? IGNORED_BODY_BYTES_MAX;
  if ((body.sizeBytes ?? 0) > bytesMax) throw tooLong(bytesMax);
  const source = limitedSource(sliced, bytesMax);
  if (operation.documentBytesMax === undefined) await source.readInto(() => undefined);
  return { ...body, source };
}

function isWaitingForContinue({ expectsContinue, body }: Exchange): boolean {
  return expectsContinue && !body.isStarted;
}

/** True when so little of the body is left that reading it is cheaper than a new connection. */
export function canKeepConnection(exchange: Exchange): boolean {
  if (isWaitingForContinue(exchange)) return false;
  const contentLength = exchange.request.headers['content-length'];
  if (contentLength === undefined) return false;
  return Number(contentLength) - exchange.body.receivedBytes <= DISCARDED_BODY_BYTES_MAX;
}

/** Whether this is an S3 Control request. For an unparsable one, `x-amz-account-id` decides. */
export function isS3Control({ head, request }: Exchange): boolean {
  return head === null ? 'x-amz-account-id' in request.headers : head.control !== null;
}

export function resourceOf({ head, request }: Exchange): string {
  if (head === null) return (request.url ?? '').split('?', 1)[0] ?? '';
  if (head.bucket === null) return '/';
  return head.key === null ? `/${head.bucket}` : `/${head.bucket}/${head.key}`;
}
