/**
 * Console sessions. A session is an encrypted cookie that names a credential. It contains no secret
 * key, and any gateway can verify it. See docs/decisions/0031-console.md.
 *
 * C1 A session ends on expiry or sign-out, and is valid only while its access key and secret are.
 * C2 A session is valid only with its browser id, which the page keeps in local storage. Cookies
 *    are shared across ports, but local storage is not. So a page on the S3 port can neither use
 *    the cookie nor plant one.
 */
import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

import { ChangeLimiter, Documents } from '@azimuth/cluster-client';
import type { ClusterView, DocumentAccess } from '@azimuth/cluster-client';
import { required, encryptText, tryDecryptText } from '@azimuth/common';
import type { Clock, Random, Siblings } from '@azimuth/common';
import type { Credential, CredentialName, CredentialStore, Principal } from '@azimuth/iam';
import { S3Error } from '@azimuth/s3-protocol';

import type { ConsoleConfig } from './console-config';

/** Path prefix of the console API and its cookies. The `_` avoids clashes with bucket names. */
export const API_PATH = '/_console/';
const BROWSER_HEADER = 'x-azimuth-browser';
const BROWSER_ID = /^[0-9a-f]{32}$/;
/** How many same-named cookies are decrypted per request. Other pages can plant extra ones. */
const COOKIES_TRIED_MAX = 4;
/**
 * Limit on sign-out records per user. Each revokes the sessions issued in a time range. Beyond the
 * limit, the two oldest ranges merge, which also revokes the sessions issued between them.
 */
const ENDED_OF_IDENTITY_MAX = 16;

export interface Session extends CredentialName {
  readonly browser: string;
  readonly secretHash: string;
  /** Sign-in time plus a random fraction of a millisecond, so it also serves as a session id. */
  readonly issuedMs: number;
  readonly expiresMs: number;
}

export interface SignedIn {
  readonly session: Session;
  readonly credential: Credential;
}

/** A sign-out record. It revokes an identity's sessions issued from `fromMs` to `toMs`. */
interface Ended {
  readonly userId: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly expiresMs: number;
}

export interface SessionParts extends DocumentAccess {
  readonly view: ClusterView;
  readonly credentials: CredentialStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly siblings?: Siblings | undefined;
}

export class Sessions {
  readonly #config: ConsoleConfig;
  readonly #parts: SessionParts;
  /** Sign-out records by account id. */
  readonly #ended: Documents<readonly Ended[]>;
  readonly #limiter: ChangeLimiter;

  constructor(config: ConsoleConfig, parts: SessionParts) {
    this.#config = config;
    this.#parts = parts;
    this.#ended = new Documents(parts, 'console-sign-outs');
    this.#limiter = new ChangeLimiter(parts);
  }

  /** Returns a credential; null if unknown or invalid. @throws StoreError if the lookup fails */
  lookUp({ accessKeyId, sessionToken }: CredentialName): Credential | null {
    try {
      return this.#parts.credentials.lookup(accessKeyId, sessionToken);
    } catch (error) {
      if (error instanceof S3Error) return null;
      throw error;
    }
  }

  begin(name: CredentialName, credential: Credential, browser: string): SignedIn {
    const { clock, random } = this.#parts;
    const nowMs = clock.wallMs();
    const expiresMs = Math.min(
      nowMs + 1_000 * this.#config.consoleSessionSeconds,
      credential.principal.session?.expiresMs ?? Infinity,
    );
    const issuedMs = nowMs + random.below(1_000) / 1_000;
    const secretHash = hash('sha256', credential.secretKey, 'base64url');
    return { session: { ...name, browser, secretHash, issuedMs, expiresMs }, credential };
  }

  /** Returns the request's session and credential; null if absent, expired or revoked. */
  of(request: IncomingMessage, browser = browserOf(request)): SignedIn | null {
    const session = this.open<Session>('session', request).find((each) => each.browser === browser);
    const credential = session && this.lookUp(session);
    if (session === undefined || credential == null) return null;
    const { accountId, userId } = credential.principal;
    const isEnded = this.#ended
      .all()
      .get(accountId)
      ?.some((each) => each.userId === userId && isWithin(session.issuedMs, each));
    const hasSecret = session.secretHash === hash('sha256', credential.secretKey, 'base64url');
    return hasSecret && isEnded !== true ? { session, credential } : null;
  }

  /** Revokes a session on all gateways. @throws StoreError if the revocation cannot be stored */
  async end({ issuedMs, expiresMs }: Session, { accountId, userId }: Principal): Promise<void> {
    const nowMs = this.#parts.clock.wallMs();
    const added = { userId, fromMs: issuedMs, toMs: issuedMs, expiresMs };
    const change = (before: readonly Ended[] | null): readonly Ended[] =>
      withEnded(
        (before ?? []).filter((each) => each.expiresMs > nowMs),
        added,
      );
    await this.#limiter.changeDocument(
      accountId,
      () => this.#ended.update(accountId, change, () => accountId),
      () => this.#ended.all().get(accountId),
    );
  }

  /** Builds a `Set-Cookie` value with `content` encrypted. Null content deletes the cookie. */
  cookie(kind: CookieKind, content: Expiring | null, isSecure: boolean): string {
    const seconds = Math.ceil(((content?.expiresMs ?? 0) - this.#parts.clock.wallMs()) / 1_000);
    return [
      `${this.#nameOf(kind)}=${content === null ? '' : this.encrypt(kind, content)}`,
      `Path=${API_PATH}`,
      `Max-Age=${Math.max(0, seconds)}`,
      'HttpOnly',
      // The sign-on cookie must be Lax to survive the identity provider's cross-site redirect.
      `SameSite=${kind === 'sign-on' ? 'Lax' : 'Strict'}`,
      ...(isSecure ? ['Secure'] : []),
    ].join('; ');
  }

  /** Decrypts the request's cookies of this kind, skipping invalid and expired ones. */
  open<Content extends Expiring>(kind: CookieKind, { headers }: IncomingMessage): Content[] {
    const prefix = `${this.#nameOf(kind)}=`;
    return (headers.cookie ?? '')
      .split(/; */)
      .filter((pair) => pair.startsWith(prefix))
      .slice(0, COOKIES_TRIED_MAX)
      .flatMap((pair) => (this.decrypt(kind, pair.slice(prefix.length)) as Content | null) ?? []);
  }

  encrypt(purpose: string, content: Expiring): string {
    return encryptText(this.#rootKey, `console:${this.#nameOf(purpose)}`, JSON.stringify(content));
  }

  /** Reverses `encrypt`. Null if the ciphertext is forged, expired or for another purpose. */
  decrypt(purpose: string, ciphertext: string): Expiring | null {
    const text = tryDecryptText(this.#rootKey, `console:${this.#nameOf(purpose)}`, ciphertext);
    const content = JSON.parse(text ?? 'null') as Expiring | null;
    return content !== null && content.expiresMs > this.#parts.clock.wallMs() ? content : null;
  }

  get #rootKey(): Buffer {
    return required(this.#config.rootKey, 'root key');
  }

  /** Returns a cookie name with the cluster id, since several consoles may share a host. */
  #nameOf(kind: string): string {
    return `azimuth-${kind}-${this.#config.clusterId.slice(0, 12)}`;
  }
}

type CookieKind = 'session' | 'sign-on';

interface Expiring {
  readonly expiresMs: number;
}

/** Returns the anti-CSRF token that the console's page sends in a header; null if invalid (C2). */
export function browserOf({ headers }: IncomingMessage): string | null {
  const id = headers[BROWSER_HEADER];
  return typeof id === 'string' && BROWSER_ID.test(id) ? id : null;
}

function isWithin(timeMs: number, { fromMs, toMs }: Ended): boolean {
  return timeMs >= fromMs && timeMs <= toMs;
}

/** Adds a sign-out record. If the user then has too many, merges their oldest two. */
export function withEnded(before: readonly Ended[], added: Ended): readonly Ended[] {
  const all = [...before, added];
  const own = all
    .filter(({ userId }) => userId === added.userId)
    .sort((a, b) => a.fromMs - b.fromMs);
  const [first, second] = own;
  if (own.length <= ENDED_OF_IDENTITY_MAX || first === undefined || second === undefined)
    return all;
  const joined = {
    ...first,
    toMs: Math.max(first.toMs, second.toMs),
    expiresMs: Math.max(first.expiresMs, second.expiresMs),
  };
  return [...all.filter((each) => each !== first && each !== second), joined];
}
