import type { Clock, Logger } from '@azimuth/common';
import { FairSemaphore, getOrAdd, StoreError } from '@azimuth/common';
import * as z from 'zod';

import { QueryError } from '../query/query-error';
import type { FetchProviderDocument, FetchRules } from '../adapters/fetch-provider-document';
import type { TokenKey } from './json-web-keys';
import { parseJsonWebKeys } from './json-web-keys';

/** Keys are fetched again after this time, so that a withdrawn key stops working. */
const FRESH_MS = 3_600_000;
/** Maximum age of cached signing keys while their provider is unreachable. */
const KEPT_MS = 24 * 3_600_000;
/** Burst of key fetches allowed per provider. After it, one per `ATTEMPT_INTERVAL_MS`. */
const ATTEMPTS_AT_ONCE = 3;
const ATTEMPT_INTERVAL_MS = 30_000;
const ISSUERS_MAX = 1_024;
/** Most concurrent key fetches per account, so that none starves others or the DNS threads. */
const FETCHES_MAX = 2;
const FETCHES_WAITING_MAX = 64;

export interface FetchedIssuer {
  /** The issuer URL, exactly as in the `iss` claim. */
  readonly issuer: string;
  /** The account that registered this OIDC issuer; '' if the server's settings define it. */
  readonly accountId: string;
  readonly rules: FetchRules;
}

interface Entry {
  keys: readonly TokenKey[];
  /** When the keys were fetched. `-Infinity` before the first time. */
  fetchedMs: number;
  /** When the leaky bucket that rate-limits key fetches will have drained. */
  attemptsCountUntilMs: number;
  renewal: Promise<void> | null;
}

export interface IssuerKeysOptions {
  readonly fetch: FetchProviderDocument;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

/**
 * Finds the keys of identity providers by OpenID Connect Discovery, and caches them. A provider can
 * change its keys, or be unavailable for a day, without work for an operator.
 *
 * @see https://openid.net/specs/openid-connect-discovery-1_0.html
 */
export class IssuerKeys {
  readonly #options: IssuerKeysOptions;
  /** LRU cache of signing keys by account and issuer, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  readonly #semaphores = new Map<string, FairSemaphore>();

  constructor(options: IssuerKeysOptions) {
    this.#options = options;
  }

  /**
   * Returns an issuer's signing keys. Fetches them if they are stale or `keyId` is unknown.
   * @throws QueryError IDPCommunicationError while there are no keys.
   */
  async keysOf(issuer: FetchedIssuer, keyId: string | null): Promise<readonly TokenKey[]> {
    const { clock } = this.#options;
    const entry = this.#entryOf(issuer);
    const isFresh = clock.monotonicMs() - entry.fetchedMs < FRESH_MS;
    const isKnown = keyId === null || entry.keys.some((key) => key.keyId === keyId);
    if (!isFresh || !isKnown) await this.#renew(entry, issuer);
    if (clock.monotonicMs() - entry.fetchedMs < KEPT_MS) return entry.keys;
    throw new QueryError('IDPCommunicationError');
  }

  #entryOf({ issuer, accountId }: FetchedIssuer): Entry {
    const name = `${accountId} ${issuer}`;
    const entry = this.#entries.get(name) ?? {
      keys: [],
      fetchedMs: Number.NEGATIVE_INFINITY,
      attemptsCountUntilMs: Number.NEGATIVE_INFINITY,
      renewal: null,
    };
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= ISSUERS_MAX) break;
      this.#entries.delete(oldest);
    }
    return entry;
  }

  /** Refetches an issuer's keys, unless rate limited. Never rejects. */
  async #renew(entry: Entry, issuer: FetchedIssuer): Promise<void> {
    if (entry.renewal === null) {
      const nowMs = this.#options.clock.monotonicMs();
      const untilMs = Math.max(entry.attemptsCountUntilMs, nowMs);
      if (untilMs - nowMs > (ATTEMPTS_AT_ONCE - 1) * ATTEMPT_INTERVAL_MS) return;
      entry.attemptsCountUntilMs = untilMs + ATTEMPT_INTERVAL_MS;
      entry.renewal = this.#fetch(entry, issuer).finally(() => {
        entry.renewal = null;
      });
    }
    await entry.renewal;
  }

  async #fetch(entry: Entry, { issuer, accountId, rules }: FetchedIssuer): Promise<void> {
    const { fetch, clock, logger } = this.#options;
    try {
      await this.#semaphoreOf(accountId).run(async () => {
        const discovery = await fetch(discoveryUrl(issuer), rules);
        entry.keys = parseJsonWebKeys(await fetch(keysUrl(discovery, issuer), rules));
        entry.fetchedMs = clock.monotonicMs();
      });
    } catch (error) {
      const hasKeys = clock.monotonicMs() - entry.fetchedMs < KEPT_MS;
      logger.warn(
        { issuer, accountId, hasKeys, error },
        'keys of an identity provider not fetched',
      );
    }
  }

  #semaphoreOf(accountId: string): FairSemaphore {
    const limits = { permits: FETCHES_MAX, waitingMax: FETCHES_WAITING_MAX };
    return getOrAdd(this.#semaphores, accountId, () => new FairSemaphore(limits));
  }
}

function discoveryUrl(issuer: string): string {
  return `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
}

const discoverySchema = z.looseObject({ issuer: z.string(), jwks_uri: z.url().max(2_048) });

/** Returns the JWKS URL of a discovery document, which must name `issuer` (OIDC Discovery 4.3). */
function keysUrl(discovery: unknown, issuer: string): string {
  const parsed = discoverySchema.safeParse(discovery);
  if (parsed.success && parsed.data.issuer === issuer) return parsed.data.jwks_uri;
  throw new StoreError('UNAVAILABLE', {
    identityProvider: parsed.success ? 'names another issuer' : 'no OpenID configuration',
  });
}
