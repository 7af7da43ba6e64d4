/**
 * Sign-in through OpenID Connect: the authorization code flow with PKCE. STS then verifies the ID
 * token and gives the role, as it does for any other client.
 *
 * @see https://openid.net/specs/openid-connect-core-1_0.html#CodeFlowAuth
 * @see https://www.rfc-editor.org/rfc/rfc7636
 */
import { hash } from 'node:crypto';

import { invalidArgument, sendHttp, StoreError, trustedAuthorities } from '@azimuth/common';
import type { FileSystem, NetworkContext, Random } from '@azimuth/common';
import * as z from 'zod';

import type { ConsoleConfig, SignOnSettings } from './console-config';

const FLOW_MS = 10 * 60_000;
const METADATA_KEPT_MS = 60_000;
const LIMITS = { timeoutMs: 10_000, answerBytesMax: 256 * 1024 };

const tokensSchema = z.looseObject({ id_token: z.string() });
const claimsSchema = z.looseObject({
  sub: z.string(),
  nonce: z.string(),
  aud: z.union([z.string(), z.array(z.string())]),
  iss: z.string(),
});

/** What the browser keeps, sealed, while it is at the provider. */
export interface Flow {
  readonly browser: string;
  readonly redirectUri: string;
  /** The PKCE verifier. `state` and `nonce` are hashes of it. */
  readonly secret: string;
  readonly expiresMs: number;
}

export class SignOn {
  readonly #settings: SignOnSettings;
  readonly #parts: NetworkContext & { readonly random: Random };
  readonly #ca: string[] | undefined;
  readonly #url: z.ZodURL;
  #metadata:
    { readonly untilMs: number; readonly endpoints: ReturnType<SignOn['discover']> } | undefined;

  constructor(
    settings: SignOnSettings,
    config: ConsoleConfig,
    parts: NetworkContext & { random: Random; files: FileSystem },
  ) {
    const { oidcAuthorities, oidcLoopbackHttp } = config;
    this.#settings = settings;
    this.#parts = parts;
    this.#ca =
      oidcAuthorities === undefined
        ? undefined
        : trustedAuthorities(parts.files.readFileSync(oidcAuthorities).toString());
    this.#url = z.url({ protocol: oidcLoopbackHttp ? /^https?$/ : /^https$/ });
    if (!this.#url.safeParse(settings.issuer).success)
      throw invalidArgument('the issuer in consoleOidc must be an https URL');
  }

  /** Returns where to send the browser. @throws StoreError when the provider does not answer */
  async begin(browser: string, redirectUri: string): Promise<{ url: string; flow: Flow }> {
    const { clock, random } = this.#parts;
    const secret = random.bytes(32).toString('base64url');
    const url = new URL((await this.#endpoints()).authorization_endpoint);
    const query = {
      response_type: 'code',
      client_id: this.#settings.clientId,
      scope: this.#settings.scope,
      redirect_uri: redirectUri,
      state: derived('state', secret),
      nonce: derived('nonce', secret),
      code_challenge: derived('', secret),
      code_challenge_method: 'S256',
    };
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    const expiresMs = clock.wallMs() + FLOW_MS;
    return { url: url.href, flow: { browser, redirectUri, secret, expiresMs } };
  }

  /**
   * Redeems the code in the query of the callback. Returns the request for STS.
   *
   * @throws StoreError UNAUTHENTICATED, and as `begin`
   */
  async finish(flows: readonly Flow[], query: URLSearchParams) {
    const { clientId, clientSecret, roleArn, issuer } = this.#settings;
    const flow = flows.find(({ secret }) => derived('state', secret) === query.get('state'));
    if (flow === undefined)
      throw refused('the sign-in has not begun in this browser, or too long ago');
    if (query.has('error')) throw refused('the identity provider has refused the sign-in');
    const form = new URLSearchParams({
      grant_type: 'authorization_code',
      code: query.get('code') ?? '',
      redirect_uri: flow.redirectUri,
      code_verifier: flow.secret,
      client_id: clientId,
    });
    const basic = [clientId, clientSecret ?? ''].map(encodeURIComponent).join(':');
    const headers = {
      'content-type': 'application/x-www-form-urlencoded',
      ...(clientSecret !== undefined && { authorization: `Basic ${btoa(basic)}` }),
    };
    const request = { method: 'POST', headers, body: Buffer.from(form.toString()) };
    const tokens = await this.#ask((await this.#endpoints()).token_endpoint, tokensSchema, request);
    const claims = parse(
      Buffer.from(tokens.id_token.split('.')[1] ?? '', 'base64url'),
      claimsSchema,
    );
    const isOurs = claims.iss === issuer && [claims.aud].flat().includes(clientId);
    if (!isOurs || claims.nonce !== derived('nonce', flow.secret))
      throw refused('the ID token belongs to another sign-in');
    const parameters = {
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: roleArn,
      RoleSessionName: sessionNameOf(claims.sub),
      WebIdentityToken: tokens.id_token,
    };
    return { browser: flow.browser, form: new URLSearchParams(parameters) };
  }

  /** Reads the endpoints of the provider. */
  discover() {
    const url = `${this.#settings.issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    return this.#ask(
      url,
      z.looseObject({ authorization_endpoint: this.#url, token_endpoint: this.#url }),
    );
  }

  /** Anybody can begin a sign-in, so that must not cost a request to the provider. */
  #endpoints(): ReturnType<SignOn['discover']> {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#metadata === undefined || nowMs >= this.#metadata.untilMs)
      this.#metadata = { untilMs: nowMs + METADATA_KEPT_MS, endpoints: this.discover() };
    return this.#metadata.endpoints;
  }

  async #ask<Schema extends z.ZodType>(url: string, schema: Schema, request = {}) {
    const { network, clock } = this.#parts;
    const answer = await sendHttp(url, {
      ...request,
      ...LIMITS,
      network,
      clock,
      connection: { ca: this.#ca },
    });
    if (answer.status !== 200) throw refused(`the identity provider answers with ${answer.status}`);
    return parse(answer.body, schema);
  }
}

/** The subject itself where IAM allows it, so that the audit trail shows who it was. */
function sessionNameOf(subject: string): string {
  if (/^[\w+,.@-]{2,64}$/.test(subject)) return subject;
  return `${subject.replace(/[^\w+,.@-]/g, '-').slice(0, 31)}=${hash('sha256', subject).slice(0, 32)}`;
}

function derived(purpose: string, secret: string): string {
  return hash('sha256', purpose + secret, 'base64url');
}

function parse<Schema extends z.ZodType>(bytes: Buffer, schema: Schema): z.infer<Schema> {
  try {
    return schema.parse(JSON.parse(bytes.toString()));
  } catch {
    throw refused('the answer of the identity provider is not OpenID Connect');
  }
}

function refused(reason: string): StoreError {
  return new StoreError('UNAUTHENTICATED', { reason });
}
