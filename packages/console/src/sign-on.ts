/**
 * Sign-in through OpenID Connect: the authorization code flow with PKCE, by `openid-client`. STS
 * then verifies the ID token and gives the role, as it does for any other client.
 *
 * @see https://openid.net/specs/openid-connect-core-1_0.html#CodeFlowAuth
 * @see https://www.rfc-editor.org/rfc/rfc7636
 */
import { hash } from 'node:crypto';

import {
  invalidArgument,
  required,
  sendHttp,
  StoreError,
  trustedAuthorities,
} from '@azimuth/common';
import type { FileSystem, NetworkContext, Random } from '@azimuth/common';
import type { ClientAuth, Configuration, CustomFetchOptions } from 'openid-client';

import type { ConsoleConfig, SignOnSettings } from './console-config';

const FLOW_MS = 10 * 60_000;
const METADATA_KEPT_MS = 60_000;
const LIMITS = { timeoutMs: 10_000, responseBytesMax: 256 * 1024 };

/** Loads `openid-client` lazily, so that servers without single sign-on never parse it. */
const loadLibrary = () => import('openid-client');

/** The state of a pending OIDC sign-in, which the browser holds in an encrypted cookie. */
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
  readonly #allowsHttp: boolean;
  #cached: { readonly untilMs: number; readonly provider: Promise<Configuration> } | undefined;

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
    this.#allowsHttp = oidcLoopbackHttp;
    if (!oidcLoopbackHttp && new URL(settings.issuer).protocol !== 'https:')
      throw invalidArgument('the issuer in consoleOidc must be an https URL');
  }

  /** Returns the provider's authorization URL. @throws StoreError if the provider is unreachable */
  async begin(browser: string, callbackUrl: string): Promise<{ url: string; flow: Flow }> {
    if (!URL.canParse(callbackUrl)) throw invalidArgument('the Host header is invalid');
    // Normalize as `openid-client` does for the token request: both redirect URIs must match.
    const redirectUri = new URL(callbackUrl).href;
    const { clock, random } = this.#parts;
    const secret = random.bytes(32).toString('base64url');
    const oidc = await loadLibrary();
    const query = {
      scope: this.#settings.scope,
      redirect_uri: redirectUri,
      state: derived('state', secret),
      nonce: derived('nonce', secret),
      code_challenge: await oidc.calculatePKCECodeChallenge(secret),
      code_challenge_method: 'S256',
    };
    const url = await this.#withProvider((provider) => oidc.buildAuthorizationUrl(provider, query));
    const expiresMs = clock.wallMs() + FLOW_MS;
    return { url: url.href, flow: { browser, redirectUri, secret, expiresMs } };
  }

  /**
   * Redeems the callback's authorization code. Returns the AssumeRoleWithWebIdentity form for STS.
   *
   * @throws StoreError UNAUTHENTICATED, or a network error if the provider is unreachable
   */
  async finish(flows: readonly Flow[], query: URLSearchParams) {
    const { roleArn, issuer } = this.#settings;
    const flow = flows.find(({ secret }) => derived('state', secret) === query.get('state'));
    if (flow === undefined)
      throw refused('the sign-in has not begun in this browser, or too long ago');
    const oidc = await loadLibrary();
    const callback = new URL(`?${query.toString()}`, flow.redirectUri);
    const tokens = await this.#withProvider((provider) =>
      oidc.authorizationCodeGrant(provider, callback, {
        pkceCodeVerifier: flow.secret,
        expectedState: derived('state', flow.secret),
        expectedNonce: derived('nonce', flow.secret),
      }),
    );
    const claims = required(tokens.claims(), 'ID token');
    // For a multi-tenant Microsoft issuer, `openid-client` would accept any tenant's token.
    if (claims.iss !== issuer) throw refused('the ID token is from another issuer');
    const parameters = {
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: roleArn,
      RoleSessionName: sessionNameOf(claims.sub),
      WebIdentityToken: required(tokens.id_token, 'ID token'),
    };
    return { browser: flow.browser, form: new URLSearchParams(parameters) };
  }

  /**
   * Runs `work` with the OpenID provider's discovery document. Both it and a failure to fetch it
   * are cached, so that anonymous sign-in attempts cannot flood the provider with requests.
   */
  async #withProvider<Result>(
    work: (provider: Configuration) => Result | Promise<Result>,
  ): Promise<Result> {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#cached === undefined || nowMs >= this.#cached.untilMs)
      this.#cached = { untilMs: nowMs + METADATA_KEPT_MS, provider: this.#discover() };
    try {
      return await work(await this.#cached.provider);
    } catch (error) {
      // `openid-client` wraps both network errors and its own detailed errors in `cause`.
      const { cause, message } = error as Error;
      if (cause instanceof StoreError) throw cause;
      throw refused(`OpenID Connect: ${cause instanceof Error ? cause.message : message}`);
    }
  }

  async #discover(): Promise<Configuration> {
    const { issuer, clientId } = this.#settings;
    const oidc = await loadLibrary();
    return oidc.discovery(new URL(issuer), clientId, undefined, clientAuth(this.#settings), {
      [oidc.customFetch]: (url, options) => this.#fetch(url, options),
      // eslint-disable-next-line @typescript-eslint/no-deprecated -- marked only to stand out
      execute: this.#allowsHttp ? [oidc.allowInsecureRequests] : [],
    });
  }

  /** HTTP transport for `openid-client`, with our limits and CAs, and without redirects. */
  async #fetch(url: string, { method, headers, body }: CustomFetchOptions): Promise<Response> {
    const { network, clock } = this.#parts;
    const response = await sendHttp(url, {
      method,
      headers,
      ...(body instanceof URLSearchParams && { body: Buffer.from(body.toString()) }),
      ...LIMITS,
      network,
      clock,
      connection: { ca: this.#ca },
    });
    if (response.status !== 200) throw refused(`the identity provider returns ${response.status}`);
    return new Response(response.body.toString());
  }
}

/**
 * Client authentication by HTTP Basic (RFC 6749, 2.3.1). The version in `openid-client` also
 * percent-encodes `-`, `.` and `_`, which fails with providers that do not decode credentials.
 */
function clientAuth({ clientId, clientSecret }: SignOnSettings): ClientAuth {
  return (_provider, _client, form, headers) => {
    form.set('client_id', clientId);
    if (clientSecret === undefined) return;
    const basic = [clientId, clientSecret].map(encodeURIComponent).join(':');
    headers.set('authorization', `Basic ${btoa(basic)}`);
  };
}

/** Derives a role session name from the OIDC subject, verbatim if valid, for the audit trail. */
function sessionNameOf(subject: string): string {
  if (/^[\w+,.@-]{2,64}$/.test(subject)) return subject;
  return `${subject.replace(/[^\w+,.@-]/g, '-').slice(0, 31)}=${hash('sha256', subject).slice(0, 32)}`;
}

function derived(purpose: string, secret: string): string {
  return hash('sha256', purpose + secret, 'base64url');
}

function refused(reason: string): StoreError {
  return new StoreError('UNAUTHENTICATED', { reason });
}
