import type { IncomingMessage, ServerResponse } from 'node:http';

import { assert, isBug, required, StoreError } from '@azimuth/common';
import { accessOf, ANONYMOUS } from '@azimuth/iam';
import {
  bucketConfiguration,
  bucketOfHost,
  decodePercent,
  parseHeaders,
  resolveTarget,
  S3Error,
  toS3Error,
} from '@azimuth/s3-protocol';
import type { Headers, RequestHead, RequestNotes, S3Response } from '@azimuth/s3-protocol';

import { handlePreflight, crossOriginHeaders } from '../s3/headers/cross-origin';
import type { Operation } from '../s3/operation';
import { isRefused } from '../s3/operations';
import { NO_BODY } from '../s3/request';
import type { S3Request } from '../s3/request';
import { serveWebsite, pageOf } from '../s3/website/website';
import type { WebsiteObjects } from '../s3/website/website';
import { clientFacts } from './client-facts';
import type { ClientFacts } from './client-facts';
import { AdmissionTicket } from './limits/admission';
import { ignore } from './pipeline';
import type { PipelineOptions } from './pipeline';
import { concealMissing, requireOperationAccess } from './request-access';
import { writeResponse } from './response-writer';

export type WebsiteEndpointOptions = Omit<
  PipelineOptions,
  'leaders' | 'authenticator' | 'queryApi' | 'minimumProgress' | 'tellsLogPositions'
>;

/** Website request headers that are passed on to GetObject. All others are dropped. */
const PASSED_HEADERS: ReadonlySet<string> = new Set([
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-unmodified-since',
  'range',
]);
const NO_HEADERS: Headers = new Map();

interface Visit {
  readonly request: IncomingMessage;
  readonly requestId: string;
  readonly signal: AbortSignal;
  readonly ticket: AdmissionTicket;
  /** Null until the request is parsed. */
  head: RequestHead | null;
  client: ClientFacts | null;
  result: S3Response | null;
  readonly notes: RequestNotes;
}

/** A website request's bucket and key, and the URL path that precedes the key. */
interface Address {
  readonly bucket: string;
  readonly basePath: string;
  readonly key: string;
}

/**
 * Serves buckets as websites: to anonymous readers, with GET and HEAD only, and with pages instead
 * of XML documents. The same authorizer as everywhere else decides about access.
 */
export class WebsiteEndpoint {
  readonly #options: WebsiteEndpointOptions;
  readonly #visits = new Set<AbortController>();

  constructor(options: WebsiteEndpointOptions) {
    this.#options = options;
  }

  abortAll(): void {
    for (const visit of this.#visits) {
      visit.abort(new StoreError('UNAVAILABLE', { reason: 'this gateway is stopping' }));
    }
  }

  /** Serves one request. Rejects only for a bug. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { clock, metrics, requestIds, logger, boundary } = this.#options;
    const startedMs = clock.monotonicMs();
    const abort = this.#options.boundary.createAbortController();
    const requestId = requestIds.next();
    const visit: Visit = {
      request,
      requestId,
      signal: abort.signal,
      ticket: new AdmissionTicket(this.#options.admission, abort.signal),
      head: null,
      client: null,
      result: null,
      notes: {},
    };
    request.on('error', ignore);
    response.on('error', ignore);
    response.on('close', () => {
      if (!response.writableFinished) abort.abort(new StoreError('CANCELLED'));
    });
    this.#visits.add(abort);
    let sentBytes = 0;
    try {
      sentBytes = await this.#respond(visit, response);
      response.end();
    } catch (error) {
      // The headers are already sent, so only closing the connection can signal the failure.
      response.destroy();
      if (isBug(error)) boundary.report('request', error, { requestId });
      else logger.debug({ requestId, error }, 'website request cut off');
    } finally {
      this.#visits.delete(abort);
      visit.ticket.release();
      const status = response.writableEnded && !response.destroyed ? response.statusCode : 0;
      const durationMs = clock.monotonicMs() - startedMs;
      const operation = 'Website';
      metrics.record({ operation, status, durationMs, receivedBytes: 0, sentBytes });
      logger.debug({ requestId, operation, status, durationMs, sentBytes }, 'request served');
      const { head, client } = visit;
      if (head !== null && client !== null) {
        this.#options.onServed({
          ...visit,
          head,
          client,
          operation,
          principal: ANONYMOUS,
          signature: null,
          durationMs,
          turnAroundMs: durationMs,
          receivedBytes: 0,
          sentBytes,
        });
      }
    }
  }

  async #respond(visit: Visit, response: ServerResponse): Promise<number> {
    const { hostId, logger, boundary } = this.#options;
    const { requestId } = visit;
    try {
      visit.result = await this.#handle(visit);
      return await this.#write(visit, response, visit.result);
    } catch (thrown) {
      if (response.headersSent) throw thrown;
      const error = toS3Error(thrown);
      if (error.code === 'InternalError') boundary.report('request', thrown, { requestId });
      else if (error.status >= 500)
        logger.warn({ requestId, error: thrown }, 'website request failed');
      visit.notes.errorCode = error.code;
      visit.result = pageOf(error, { requestId, hostId, customError: null });
      return this.#write(visit, response, visit.result);
    }
  }

  async #handle(visit: Visit): Promise<S3Response> {
    const { context, domains, hostId } = this.#options;
    const { request, requestId, signal, ticket } = visit;
    ticket.admit(ANONYMOUS);
    const { method = '', rawHeaders } = request;
    const { url, headers } = resolveTarget(request.url ?? '', parseHeaders(rawHeaders));
    const address = await this.#address(url, headers, domains);
    const { bucket: bucketName, basePath, key } = address;
    visit.head = headOf(method, address, key, headers);
    visit.client = clientFacts(request, headers, this.#options.trustedProxies);
    if (method === 'OPTIONS') return handlePreflight(visit.head, context.view);
    if (method !== 'GET' && method !== 'HEAD') {
      const allow = { allow: 'GET, HEAD, OPTIONS' };
      throw new S3Error('MethodNotAllowed', { Method: method }, { headers: allow });
    }
    const bucket = await context.view.bucket(bucketName, signal);
    if (bucket === null) throw new S3Error('NoSuchBucket', { BucketName: bucketName });
    const website = bucketConfiguration(bucket, 'website');
    if (website === null)
      throw new S3Error('NoSuchWebsiteConfiguration', { BucketName: bucketName });
    ticket.useBucket(bucket);
    await ticket.acquireCpu();
    const scheme = visit.client.isSecure ? 'https' : 'http';
    const at = { scheme, host: headers.get('host') ?? '', basePath, key } as const;
    const objects = this.#objects(visit, address, headers);
    return serveWebsite(website, at, objects, { requestId, hostId });
  }

  /** Resolves bucket and key. The bucket is a subdomain, the host, or the first path segment. */
  async #address(url: string, headers: Headers, domains: readonly string[]): Promise<Address> {
    const [rawPath = ''] = url.split('?', 1);
    if (!rawPath.startsWith('/')) throw new S3Error('InvalidURI');
    const host = headers.get('host') ?? '';
    const ofDomain = bucketOfHost(host, domains);
    const bucket = ofDomain ?? (await this.#bucketOfWholeHost(host));
    if (bucket !== null) {
      return { bucket, basePath: '/', key: decodePercent(rawPath.slice(1)) };
    }
    const slash = rawPath.indexOf('/', 1);
    const name = decodePercent(rawPath.slice(1, slash < 0 ? undefined : slash));
    if (name === '') throw new S3Error('NoSuchBucket');
    const key = slash < 0 ? '' : decodePercent(rawPath.slice(slash + 1));
    return { bucket: name, basePath: `/${name}/`, key };
  }

  async #bucketOfWholeHost(host: string): Promise<string | null> {
    const name = host.replace(/:\d+$/, '').toLowerCase();
    if (!name.includes('.') || /^[\d.]+$/.test(name)) return null;
    return (await this.#options.context.view.bucket(name)) === null ? null : name;
  }

  #objects(visit: Visit, address: Address, headers: Headers): WebsiteObjects {
    const passed = new Map([...headers].filter(([name]) => PASSED_HEADERS.has(name)));
    const getObject = this.#operation('GetObject');
    const headObject = this.#operation('HeadObject');
    const read = visit.request.method === 'HEAD' ? headObject : getObject;
    const run = (operation: Operation, key: string, sent: Headers): Promise<S3Response> =>
      this.#run(operation, visit, { ...address, key }, sent);
    return {
      head: (key) => run(headObject, key, NO_HEADERS),
      read: (key) => run(read, key, passed),
      readWhole: (key) => run(read, key, NO_HEADERS),
    };
  }

  /** Runs a read operation for an anonymous caller. */
  async #run(
    operation: Operation,
    { request, requestId, signal, ticket }: Visit,
    address: Address,
    sent: Headers,
  ): Promise<S3Response> {
    const { context, authorizer, clock, trustedProxies } = this.#options;
    const { key } = address;
    const received = parseHeaders(request.rawHeaders);
    const client = clientFacts(request, received, trustedProxies);
    const head = headOf(request.method ?? '', address, key, sent);
    const { query } = head;
    const facts = { ...client, nowMs: clock.wallMs(), headers: received, query, signature: null };
    const access = accessOf(authorizer, ANONYMOUS, facts, this.#options.clock);
    const attempt = { operation: operation.name, head, principal: ANONYMOUS, facts, signal };
    const granted = await requireOperationAccess(attempt, authorizer, context);
    const s3Request: S3Request = {
      ...head,
      ...granted,
      ...client,
      requestId,
      key,
      principal: ANONYMOUS,
      access,
      authenticateForm: () => {
        throw new S3Error('MethodNotAllowed');
      },
      bucketUrl: '',
      body: NO_BODY,
      notes: {},
      signal,
    };
    try {
      return await operation.handle(s3Request, ticket.meter(context));
    } catch (error) {
      throw await concealMissing(error, attempt, access, granted.bucketRecord);
    }
  }

  #operation(name: string): Operation {
    const operation = required(this.#options.operations.get(name), name);
    assert(!isRefused(operation), `${name} is implemented`);
    return operation;
  }

  async #write(
    { request, requestId, head, signal, ticket }: Visit,
    response: ServerResponse,
    result: S3Response,
  ): Promise<number> {
    const { hostId, clock, context } = this.#options;
    ticket.releaseCpu();
    const baseHeaders: Record<string, string> = {
      'x-amz-request-id': requestId,
      'x-amz-id-2': hostId,
      server: 'Azimuth',
      ...(head === null ? {} : await crossOriginHeaders(head, context.view, signal)),
    };
    // Close the connection, so that the unread body is not parsed as the next request.
    if (!request.complete) baseHeaders['connection'] = 'close';
    const isHead = request.method === 'HEAD';
    return writeResponse(response, result, { isHead, baseHeaders, clock, ticket });
  }
}

function headOf(method: string, { bucket }: Address, key: string, headers: Headers): RequestHead {
  return {
    method,
    rawPath: '',
    rawQuery: [],
    query: new Map(),
    headers,
    receivedHeaders: headers,
    bucket,
    key: key === '' ? null : key,
    control: null,
  };
}
