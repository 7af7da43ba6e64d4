import { FairSemaphore, hasCode, StoreError, withTimeout } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { KEY_SERVER_TIMEOUT_MS } from './key-driver';
import type { KeyDriver } from './key-driver';

/** Revalidation interval of cached keys. A revoked key stops working within this time. */
const RECHECK_MS = 10_000;
const KEYS_MAX = 10_000;
const CALLS_MAX = 32;
const WAITING_MAX = 1_024;

interface CachedKey {
  readonly plaintext: Buffer;
  readonly confirmedMs: number;
  queriedMs: number;
}

/** Caches data keys, to limit calls to a key server and bridge its outages for `ttlMs`. */
export class CachedDriver implements KeyDriver {
  readonly #driver: KeyDriver;
  readonly #ttlMs: number;
  readonly #clock: Clock;
  readonly #keys = new Map<string, CachedKey>();
  readonly #calls = new FairSemaphore({ permits: CALLS_MAX, waitingMax: WAITING_MAX });

  constructor(driver: KeyDriver, ttlMs: number, clock: Clock) {
    this.#driver = driver;
    this.#ttlMs = ttlMs;
    this.#clock = clock;
  }

  async generate(keyName: string): ReturnType<KeyDriver['generate']> {
    const made = await this.#call(() => this.#driver.generate(keyName));
    this.#cache(idOf(keyName, made.wrapped), made.plaintext);
    return made;
  }

  async unwrap(keyName: string, wrapped: Buffer): Promise<Buffer> {
    const [id, nowMs] = [idOf(keyName, wrapped), this.#clock.monotonicMs()];
    for (const [oldest, { confirmedMs }] of this.#keys) {
      if (nowMs - confirmedMs < this.#ttlMs) break;
      this.#keys.delete(oldest);
    }
    const known = this.#keys.get(id);
    if (known !== undefined && nowMs - known.queriedMs < RECHECK_MS) return known.plaintext;
    if (known !== undefined) known.queriedMs = nowMs;
    try {
      return this.#cache(id, await this.#call(() => this.#driver.unwrap(keyName, wrapped)));
    } catch (error) {
      if (known !== undefined && hasCode(error, 'KMS_UNAVAILABLE', 'OVERLOADED'))
        return known.plaintext;
      this.#keys.delete(id);
      throw error;
    }
  }

  #cache(id: string, plaintext: Buffer): Buffer {
    const nowMs = this.#clock.monotonicMs();
    const [oldest = id] = this.#keys.keys();
    this.#keys.delete(id);
    if (this.#keys.size >= KEYS_MAX) this.#keys.delete(oldest);
    this.#keys.set(id, { plaintext, confirmedMs: nowMs, queriedMs: nowMs });
    return plaintext;
  }

  async #call<Result>(request: () => Promise<Result>): Promise<Result> {
    const queuedMs = this.#clock.monotonicMs();
    const release = await this.#calls.acquire();
    try {
      // Shed overdue calls: the queue for an unresponsive server would hold them for minutes.
      if (this.#clock.monotonicMs() - queuedMs > KEY_SERVER_TIMEOUT_MS)
        throw new StoreError('TIMEOUT');
      return await withTimeout(request(), KEY_SERVER_TIMEOUT_MS, this.#clock);
    } catch (error) {
      if (error instanceof StoreError && !error.isRetryable) throw error;
      throw new StoreError('KMS_UNAVAILABLE', { reason: `key server: ${String(error)}` }, error);
    } finally {
      release();
    }
  }
}

function idOf(keyName: string, wrapped: Buffer): string {
  return `${wrapped.toString('base64')} ${keyName}`;
}
