/**
 * A session is a sealed cookie that names a credential. It has no secret key, and any gateway can
 * check it. See docs/decisions/0031-console.md.
 *
 * C1 A session ends at its time and at the sign-out. It works only while its key and secret do.
 * C2 A session works only beside the id of its browser, which the page keeps in the storage of its
 *    origin. Cookies do not tell ports apart, but origins do. So a page on the S3 port can neither
 *    use the cookie nor plant one.
 */
import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

import { ChangeLimiter, Documents } from '@azimuth/cluster-client';
import type { ClusterView, DocumentAccess } from '@azimuth/cluster-client';
import { required, sealText, tryOpenText } from '@azimuth/common';
import type { Clock, Random, Siblings } from '@azimuth/common';
import type { Credential, CredentialName, CredentialStore, Principal } from '@azimuth/iam';
import { S3Error } from '@azimuth/s3-protocol';

import type { ConsoleConfig } from './console-config';

/** A browser sends the cookie only below this path. No bucket can have the name. */
export const API_PATH = '/_console/';
const BROWSER_HEADER = 'x-azimuth-browser';
const BROWSER_ID = /^[0-9a-f]{32}$/;
/** A browser has one of each kind, and a few that others have planted. Each costs a decryption. */
const COOKIES_TRIED_MAX = 4;
/** More sign-outs of one identity also end its sessions that began between the oldest of them. */
const ENDED_OF_IDENTITY_MAX = 16;

export interface Session extends CredentialName {
  readonly browser: string;
  readonly secretHash: string;
  /** With a random fraction, so that it also tells the sessions of an identity apart. */
  readonly issuedMs: number;
  readonly expiresMs: number;
}

export interface SignedIn {
  readonly session: Session;
  readonly credential: Credential;
}

/** The sessions of an identity that began in a span of time. */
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
  /** By account. */
  readonly #ended: Documents<readonly Ended[]>;
  readonly #limiter: ChangeLimiter;

  constructor(config: ConsoleConfig, parts: SessionParts) {
    this.#config = config;
    this.#parts = parts;
    this.#ended = new Documents(parts, 'console-sign-outs');
    this.#limiter = new ChangeLimiter(parts);
  }

  /** Null for a credential that does not exist. @throws StoreError when that is not certain */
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

  /** C1, C2. Null unless the request has a valid session. */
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

  /** Ends a session on all gateways. @throws StoreError without a quorum, or without room */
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

  /** The value of `set-cookie` that stores `content` until its time is over. Null removes it. */
  cookie(kind: CookieKind, content: Expiring | null, isSecure: boolean): string {
    const seconds = Math.ceil(((content?.expiresMs ?? 0) - this.#parts.clock.wallMs()) / 1_000);
    return [
      `${this.#nameOf(kind)}=${content === null ? '' : this.seal(kind, content)}`,
      `Path=${API_PATH}`,
      `Max-Age=${Math.max(0, seconds)}`,
      'HttpOnly',
      // The identity provider sends the browser back from another site.
      `SameSite=${kind === 'sign-on' ? 'Lax' : 'Strict'}`,
      ...(isSecure ? ['Secure'] : []),
    ].join('; ');
  }

  /** The cookies of this kind that are ours, and have not expired. */
  open<Content extends Expiring>(kind: CookieKind, { headers }: IncomingMessage): Content[] {
    const prefix = `${this.#nameOf(kind)}=`;
    return (headers.cookie ?? '')
      .split(/; */)
      .filter((pair) => pair.startsWith(prefix))
      .slice(0, COOKIES_TRIED_MAX)
      .flatMap((pair) => (this.unseal(kind, pair.slice(prefix.length)) as Content | null) ?? []);
  }

  seal(purpose: string, content: Expiring): string {
    return sealText(this.#rootKey, `console:${this.#nameOf(purpose)}`, JSON.stringify(content));
  }

  /** Null for a text that `seal` has not made for this purpose, or that has expired. */
  unseal(purpose: string, sealed: string): Expiring | null {
    const text = tryOpenText(this.#rootKey, `console:${this.#nameOf(purpose)}`, sealed);
    const content = JSON.parse(text ?? 'null') as Expiring | null;
    return content !== null && content.expiresMs > this.#parts.clock.wallMs() ? content : null;
  }

  get #rootKey(): Buffer {
    return required(this.#config.rootKey, 'root key');
  }

  /** Several clusters may have their consoles on one host. */
  #nameOf(kind: string): string {
    return `azimuth-${kind}-${this.#config.clusterId.slice(0, 12)}`;
  }
}

type CookieKind = 'session' | 'sign-on';

interface Expiring {
  readonly expiresMs: number;
}

/** C2. No other origin can send this header, because the console allows no CORS. */
export function browserOf({ headers }: IncomingMessage): string | null {
  const id = headers[BROWSER_HEADER];
  return typeof id === 'string' && BROWSER_ID.test(id) ? id : null;
}

function isWithin(timeMs: number, { fromMs, toMs }: Ended): boolean {
  return timeMs >= fromMs && timeMs <= toMs;
}

/** Adds a span. Joins the two oldest of its identity when that has too many. Pure. */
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
