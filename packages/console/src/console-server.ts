import { hash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';

import { invalidArgument, StoreError } from '@azimuth/common';
import type { FileSystem, Logger, NetworkContext } from '@azimuth/common';
import {
  clusterRootPrincipal,
  parseBucketPolicy,
  parsePolicyDocument,
  requireSuppliedKeys,
} from '@azimuth/iam';
import type { CredentialName, Principal } from '@azimuth/iam';
import {
  AT_HEADER,
  encodeKey,
  encodeValue,
  parseStrictJson,
  S3Error,
  S3RequestSigner,
  textOf,
} from '@azimuth/s3-protocol';
import * as z from 'zod';

import { AppFiles } from './app-files';
import type { ConsoleConfig } from './console-config';
import type { PublicUrls } from './public-urls';
import { API_PATH, browserOf, Sessions } from './sessions';
import type { SessionParts, SignedIn } from './sessions';
import { SignInLimit } from './sign-in-limit';
import { SignOn } from './sign-on';
import type { Flow } from './sign-on';

const BODY_BYTES_MAX = 64 * 1024;
const BODY_MS_MAX = 10_000;
const DOWNLOAD_TICKET_MS = 60_000;
/** Default response headers. They stop content, especially object data, from running scripts. */
const SAFE_HEADERS = {
  'content-security-policy': "sandbox; default-src 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};
/** The request headers that are forwarded to the S3 pipeline. The cookie is excluded. */
const FORWARDED =
  /^(?:accept|content-(?:length|type)|transfer-encoding|range|if-(?:none-)?match|user-agent|x-forwarded-(?:for|proto)|x-amz-.*)$/;
/** Routes that skip the console's fair CPU scheduling, since the S3 pipeline schedules them. */
const FORWARDING_ROUTE = / call$|^GET download$/;
/** Response header overrides that force a plain download, whatever the object's metadata says. */
const AS_FILE =
  'response-cache-control=no-store&response-content-encoding=identity&response-content-type=application%2Foctet-stream';

const text = z.string().max(2_048);
const OBJECT = { bucket: text.regex(/^[\w.-]+$/), key: text.min(1), versionId: text.optional() };

export interface ConsoleHost {
  readonly clientOf: (request: IncomingMessage) => {
    readonly sourceIp: string;
    readonly isSecure: boolean;
  };
  /**
   * Serves a request as if `session` had signed it. Call it before any `await`, because it must
   * take over the body before the HTTP parser reads it.
   */
  readonly forward: (
    request: IncomingMessage,
    response: ServerResponse,
    session: CredentialName,
  ) => Promise<void>;
  /**
   * Charges a call that the console handles itself to the user's rate limits. Resolves when the
   * gateway's fair CPU scheduler lets that user run.
   *
   * @throws StoreError OVERLOADED
   */
  readonly charge: (principal: Principal) => Promise<void>;
  /** Resolves when the fair CPU scheduler lets work for the client's IP address run. */
  readonly takeSlice: (request: IncomingMessage) => Promise<void>;
  /** Makes an unsigned STS call, attributed to the IP address that sent `request`. */
  readonly callSts: (
    request: IncomingMessage,
    form: URLSearchParams,
    signal: AbortSignal,
  ) => Promise<{ readonly status: number; readonly document: string }>;
  readonly audit: (
    request: IncomingMessage,
    event: {
      readonly operation: string;
      readonly principal?: Principal;
      readonly errorCode?: string;
    },
  ) => void;
}

type ConsoleParts = ConsoleHost &
  NetworkContext &
  SessionParts & {
    readonly files: FileSystem;
    readonly urls: PublicUrls;
    readonly logger: Logger;
  };

interface Visit {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
}

interface DownloadTicket {
  readonly target: string;
  /** The time of a point-in-time download (ISO 8601). */
  readonly at: string | undefined;
  readonly browser: string;
  readonly issuedMs: number;
  readonly expiresMs: number;
}

/**
 * Serves the console's web app and sessions. It has no permissions of its own: API calls go through
 * the gateway pipeline, with the user's policies, limits and logs.
 */
export class ConsoleServer {
  readonly #config: ConsoleConfig;
  readonly #parts: ConsoleParts;
  readonly #sessions: Sessions;
  readonly #limit: SignInLimit;
  readonly #signOn: SignOn | undefined;
  readonly #files: AppFiles;
  readonly #stop = new AbortController();
  /** Route handlers. Each returns a JSON result, or undefined if it wrote the response itself. */
  readonly #routes = new Map<string, (visit: Visit) => unknown>([
    ['GET session', ({ request }) => this.#describe(this.#sessions.of(request))],
    ['POST session', (visit) => this.#signIn(visit)],
    ['DELETE session', (visit) => this.#signOut(visit)],
    ['POST sign-on', (visit) => this.#beginSignOn(visit)],
    ['GET sign-on', (visit) => this.#finishSignOn(visit)],
    ['POST share', (visit) => this.#share(visit)],
    ['POST download', (visit) => this.#prepareDownload(visit)],
    ['GET download', (visit) => this.#download(visit)],
    ['POST check-policy', (visit) => this.#checkPolicy(visit)],
    ...['GET', 'HEAD', 'PUT', 'POST', 'DELETE'].map(
      (method) => [`${method} call`, (visit: Visit) => this.#call(visit)] as const,
    ),
  ]);

  /** @throws StoreError INVALID_ARGUMENT for wrong settings */
  constructor(config: ConsoleConfig, parts: ConsoleParts) {
    this.#config = config;
    this.#parts = parts;
    this.#sessions = new Sessions(config, parts);
    this.#limit = new SignInLimit(parts.clock, parts.random, parts.siblings);
    this.#files = new AppFiles(parts.files);
    this.#signOn = config.consoleOidc && new SignOn(config.consoleOidc, config, parts);
  }

  /** Cancels the console's own STS calls, but not the browser requests that it has forwarded. */
  abortAll(): void {
    this.#stop.abort(new StoreError('CANCELLED'));
  }

  /** Serves one request. Rejects only for a bug, or if the web app's build output is missing. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = '', search] = (request.url ?? '').split(/\?(.*)/s);
    const { method = '' } = request;
    for (const [name, value] of Object.entries(SAFE_HEADERS)) response.setHeader(name, value);
    for (const stream of [request, response]) stream.on('error', () => undefined);
    const isApi = path.startsWith(API_PATH);
    if (!isApi && ['GET', 'HEAD'].includes(method))
      return this.#files.serve(path, request, response);
    const name = `${method} ${path.slice(API_PATH.length)}`;
    const route = isApi ? this.#routes.get(name) : undefined;
    try {
      if (route === undefined)
        throw new StoreError('NOT_FOUND', { reason: 'this is the port of the console' });
      if (!FORWARDING_ROUTE.test(name)) await this.#parts.takeSlice(request);
      const result = await route({ request, response, query: new URLSearchParams(search) });
      if (result !== undefined) respond(response, 200, { result });
    } catch (error) {
      refuse(request, response, error);
    }
  }

  #describe(signedIn: SignedIn | null) {
    const signOn = this.#config.consoleOidc?.label ?? null;
    if (signedIn === null) return { user: null, signOn };
    const { kind, arn, accountId, displayName, userName } = signedIn.credential.principal;
    const name = kind === 'root' ? displayName : (userName ?? arn.slice(arn.lastIndexOf('/') + 1));
    const { expiresMs } = signedIn.session;
    const { region, clusterId } = this.#config;
    const mayBeOperator = accountId === clusterRootPrincipal(clusterId).accountId;
    return { user: { kind, name, arn, accountId, region, expiresMs, mayBeOperator }, signOn };
  }

  #require(request: IncomingMessage, browser?: string): SignedIn {
    const signedIn = this.#sessions.of(request, browser);
    if (signedIn !== null) return signedIn;
    throw new StoreError('UNAUTHENTICATED', {
      reason: 'the session has ended',
      hint: 'sign in again',
    });
  }

  async #signIn({ request, response }: Visit) {
    const browser = requireBrowser(request);
    const shape = { accessKeyId: text, secretKey: text };
    const { accessKeyId, secretKey } = await this.#read(request, shape);
    const { sourceIp } = this.#parts.clientOf(request);
    this.#requireAttempt(sourceIp, accessKeyId);
    const name = { accessKeyId, sessionToken: null };
    const credential = this.#sessions.lookUp(name);
    const digestOf = (secret: string): Buffer => hash('sha256', secret, 'buffer');
    const isRight = timingSafeEqual(digestOf(secretKey), digestOf(credential?.secretKey ?? ''));
    const expiresMs = credential?.principal.session?.expiresMs ?? Infinity;
    if (isRight && credential !== null && this.#parts.clock.wallMs() < expiresMs) {
      await this.#parts.charge(credential.principal);
      const signedIn = this.#sessions.begin(name, credential, browser);
      return this.#describe(this.#admit(request, response, signedIn));
    }
    this.#noteFailure(request, accessKeyId);
    throw new StoreError('UNAUTHENTICATED', {
      reason: 'the access key or the secret key is wrong, or has expired',
    });
  }

  #requireAttempt(address: string, name: string): void {
    if (!this.#limit.isBlocked(address, name)) return;
    throw new StoreError('OVERLOADED', {
      reason: 'too many sign-ins have failed',
      hint: 'wait a minute',
    });
  }

  #noteFailure(request: IncomingMessage, name: string): void {
    this.#limit.noteFailure(this.#parts.clientOf(request).sourceIp, name);
    this.#parts.audit(request, { operation: 'ConsoleLogin', errorCode: 'FailedAuthentication' });
  }

  #admit(request: IncomingMessage, response: ServerResponse, signedIn: SignedIn): SignedIn {
    const { clientOf, audit } = this.#parts;
    const { isSecure } = clientOf(request);
    response.appendHeader(
      'set-cookie',
      this.#sessions.cookie('session', signedIn.session, isSecure),
    );
    audit(request, { operation: 'ConsoleLogin', principal: signedIn.credential.principal });
    return signedIn;
  }

  async #signOut({ request, response }: Visit): Promise<null> {
    const { session, credential } = this.#require(request);
    const { isSecure } = this.#parts.clientOf(request);
    // Clear the cookie first, in case the cluster cannot record the sign-out.
    response.setHeader('set-cookie', this.#sessions.cookie('session', null, isSecure));
    await this.#parts.charge(credential.principal);
    await this.#sessions.end(session, credential.principal);
    this.#parts.audit(request, { operation: 'ConsoleLogout', principal: credential.principal });
    return null;
  }

  #requireSignOn(): SignOn {
    if (this.#signOn !== undefined) return this.#signOn;
    throw new StoreError('NOT_FOUND', { reason: 'this console has no single sign-on' });
  }

  async #beginSignOn({ request, response }: Visit): Promise<string> {
    const { isSecure } = this.#parts.clientOf(request);
    const own =
      this.#config.consoleUrl ?? `${isSecure ? 'https' : 'http'}://${request.headers.host ?? ''}`;
    const { url, flow } = await this.#requireSignOn().begin(
      requireBrowser(request),
      `${own}${API_PATH}sign-on`,
    );
    response.setHeader('set-cookie', this.#sessions.cookie('sign-on', flow, isSecure));
    return url;
  }

  /** Handles the OIDC callback. Failures show a fixed message, so a link cannot inject text. */
  async #finishSignOn({ request, response, query }: Visit): Promise<void> {
    const { clientOf, callSts, logger } = this.#parts;
    const { sourceIp, isSecure } = clientOf(request);
    const signOn = this.#requireSignOn();
    const state = query.get('state') ?? '';
    this.#requireAttempt(sourceIp, state);
    response.setHeader('set-cookie', this.#sessions.cookie('sign-on', null, isSecure));
    let location = '/';
    try {
      const { browser, form } = await signOn.finish(
        this.#sessions.open<Flow>('sign-on', request),
        query,
      );
      const { status, document } = await callSts(request, form, this.#stop.signal);
      const name = {
        accessKeyId: textOf(document, 'AccessKeyId'),
        sessionToken: textOf(document, 'SessionToken'),
      };
      const credential = status === 200 ? this.#sessions.lookUp(name) : null;
      if (credential === null)
        throw new StoreError('UNAUTHENTICATED', { reason: textOf(document, 'Message') });
      this.#admit(request, response, this.#sessions.begin(name, credential, browser));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#noteFailure(request, state);
      logger.warn({ sourceIp, ...error.detail }, 'single sign-on failed');
      location = '/?sign-on=failed';
    }
    response.writeHead(302, { location }).end();
  }

  /** Forwards an API call. Its path is in the query, since browsers strip `..` from paths. */
  #call({ request, response, query }: Visit): Promise<void> {
    const target = query.get('target') ?? '';
    if (!/^\/[!-~]*$/.test(target)) throw invalidArgument('the target is not an encoded path');
    return this.#forward(request, response, target, this.#require(request));
  }

  #forward(
    request: IncomingMessage,
    response: ServerResponse,
    target: string,
    { session }: SignedIn,
  ) {
    const headers = Object.entries(request.headers).filter(([name]) => FORWARDED.test(name));
    request.url = target;
    // Set a Host without a dot, so that the S3 handler cannot read a bucket name from it.
    request.rawHeaders = [
      'host',
      'console',
      ...headers.flatMap(([name, value]) => [name, String(value)]),
    ];
    return this.#parts.forward(request, response, session);
  }

  /**
   * Returns a download URL with a short-lived, encrypted ticket. The ticket stands in for the
   * anti-CSRF header that a session requires, which a browser navigation cannot send.
   */
  async #prepareDownload({ request }: Visit): Promise<string> {
    const { session, credential } = this.#require(request);
    const { browser, issuedMs } = session;
    const shape = { ...OBJECT, at: z.iso.datetime().optional() };
    const { bucket, key, versionId, at } = await this.#read(request, shape, credential.principal);
    const disposition = `attachment; filename*=UTF-8''${encodeValue(key.slice(key.lastIndexOf('/') + 1))}`;
    const version = versionId === undefined ? '' : `&versionId=${encodeValue(versionId)}`;
    const target = `/${bucket}/${encodeKey(key)}?${AS_FILE}&response-content-disposition=${encodeValue(disposition)}${version}`;
    const expiresMs = this.#parts.clock.wallMs() + DOWNLOAD_TICKET_MS;
    const ticket: DownloadTicket = { target, at, browser, issuedMs, expiresMs };
    return `${API_PATH}download?ticket=${this.#sessions.encrypt('download', ticket)}`;
  }

  #download({ request, response, query }: Visit): Promise<void> {
    const ticket = this.#sessions.decrypt(
      'download',
      query.get('ticket') ?? '',
    ) as DownloadTicket | null;
    const signedIn = this.#require(request, ticket?.browser ?? '');
    if (ticket?.issuedMs !== signedIn.session.issuedMs)
      throw invalidArgument('the ticket is of another session');
    if (ticket.at !== undefined) request.headers[AT_HEADER] = ticket.at;
    return this.#forward(request, response, ticket.target, signedIn);
  }

  /** Returns a presigned URL for sharing an object. It points to S3, not to the console. */
  async #share({ request }: Visit) {
    const { session, credential } = this.#require(request);
    const shape = { ...OBJECT, seconds: z.int().min(1).max(604_800) };
    const { bucket, key, versionId, seconds } = await this.#read(
      request,
      shape,
      credential.principal,
    );
    if (key.split('/').some((part) => part === '.' || part === '..'))
      throw invalidArgument(
        'a browser would remove the dots from this URL',
        'copy the object to another key',
      );
    const origin = this.#parts.urls.s3(request.headers.host ?? '');
    if (origin === null)
      throw invalidArgument('the address of S3 is unknown', 'set publicUrl on the gateways');
    const signer = new S3RequestSigner({
      region: this.#config.region,
      accessKey: session.accessKeyId,
      secretKey: credential.secretKey,
      sessionToken: session.sessionToken ?? undefined,
    });
    const nowMs = this.#parts.clock.wallMs();
    const object = { path: `/${bucket}/${encodeKey(key)}`, parameters: { versionId } };
    return {
      url: signer.presign(new URL(origin), object, seconds, nowMs),
      expiresMs: Math.min(
        nowMs + 1_000 * seconds,
        credential.principal.session?.expiresMs ?? Infinity,
      ),
    };
  }

  /** Validates a policy as IAM or S3 would, but does not check that principals exist. */
  async #checkPolicy({ request }: Visit): Promise<null> {
    const { principal } = this.#require(request).credential;
    const shape = { policy: z.string(), bucket: text.optional() };
    const { policy, bucket } = await this.#read(request, shape, principal);
    if (bucket === undefined) requireSuppliedKeys(parsePolicyDocument(policy, 'identity'));
    else parseBucketPolicy(policy, bucket, () => true);
    return null;
  }

  /** Reads and validates a JSON body. The call counts against `user`'s rate limits, if given. */
  async #read<Shape extends z.ZodRawShape>(
    request: IncomingMessage,
    shape: Shape,
    user?: Principal,
  ) {
    if (!(Number(request.headers['content-length']) <= BODY_BYTES_MAX))
      throw invalidArgument(`the body must have a length of at most ${BODY_BYTES_MAX} bytes`);
    const cancelTimer = this.#parts.clock.schedule(BODY_MS_MAX, () => request.destroy());
    const chunks = await request.toArray().catch(() => []);
    cancelTimer();
    if (user !== undefined) await this.#parts.charge(user);
    const { data } = z
      .strictObject(shape)
      .safeParse(parseStrictJson(Buffer.concat(chunks as Buffer[])));
    if (data === undefined) throw invalidArgument('the body does not have the expected fields');
    return data;
  }
}

function requireBrowser(request: IncomingMessage): string {
  const browser = browserOf(request);
  if (browser !== null) return browser;
  throw new StoreError('UNAUTHENTICATED', { reason: 'only the page of the console can sign in' });
}

/** Sends an S3Error or StoreError as a JSON response. Rethrows any other error. */
function refuse(request: IncomingMessage, response: ServerResponse, error: unknown): void {
  const refusal = error instanceof S3Error ? invalidArgument(error.message) : error;
  if (!(refusal instanceof StoreError)) throw error;
  // Close the connection, because the rest of the body will not be read.
  if (!request.complete) response.setHeader('connection', 'close');
  respond(response, statusOf(refusal), { error: { code: refusal.code, detail: refusal.detail } });
}

function statusOf(error: StoreError): number {
  if (error.code === 'UNAUTHENTICATED') return 401;
  if (error.code === 'NOT_FOUND') return 404;
  if (error.code === 'OVERLOADED') return 429;
  return error.isRetryable ? 503 : 400;
}

function respond(response: ServerResponse, status: number, document: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(document));
}
