import { FairShareQuota, StoreError } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { chargeOf } from './metadata-charge';
import type { Payer } from './metadata-charge';
import { pastPrefix, plainKey } from './record-keys';

/** Old records evicted per new one while an account is over quota, so that its excess shrinks. */
const FORGOTTEN_PER_ADD = 2;
const EXPIRED_PER_ENTRY_MAX = 4;
/** Most deletions per `trim` call: enough of the smallest records to offset one of the largest. */
const TRIMMED_PER_ENTRY_MAX = 16;

/** The owner of records with a TTL: an account id, or the `Payer` whose size quota they use. */
export type Holder = string | Payer;

/** An expiry queue's head and tail positions, its oldest record's expiry, and its quota usage. */
type Queue = readonly [head: number, tail: number, expiresMs: number, charge?: Charge];
/** The total size of a queue's records, and the account whose quota they count against. */
type Charge = readonly [account: string, bytes: number];

interface ExpiryRules {
  /** Distinguishes this expiry queue's database keys from others. See `record-keys.ts`. */
  readonly letter: 'c' | 'g' | 'r' | 'u';
  readonly recordsMax: number;
  readonly lifeMs: number;
  /** Called just before `key` is evicted. Its record may already have been deleted. */
  readonly onForget?: (key: Buffer) => void;
}

/**
 * Expires records such as tombstones in FIFO order, without range reads. A record is evicted after
 * `lifeMs`, when its account exceeds its fair share of `recordsMax`, or by `trim`.
 */
export class ExpiringRecords {
  readonly #records: CheckedStore;
  readonly #rules: ExpiryRules;
  readonly #quota: FairShareQuota;
  readonly #queues = new Map<string, Queue>();
  /** No record expires before this time, so `evict` need not search the queues until then. */
  #nextExpiryMs = 0;

  constructor(records: CheckedStore, rules: ExpiryRules) {
    this.#records = records;
    this.#rules = rules;
    this.#quota = new FairShareQuota(rules.recordsMax);
  }

  async load(): Promise<void> {
    this.#queues.clear();
    this.#quota.clear();
    this.#nextExpiryMs = 0;
    const from = this.#queueKey('');
    await this.#records.readAll({ from, to: pastPrefix(from) }, (key, content) => {
      const [name, queue] = [key.toString('utf8', 2), decodeRecord(content) as Queue];
      this.#queues.set(name, queue);
      this.#quota.add(queue[3]?.[0] ?? name, queue[1] - queue[0]);
    });
  }

  /** Schedules a new record's expiry. If `holder`'s account has too many, evicts its oldest. */
  add(key: Buffer, holder: Holder, nowMs: number): void {
    const name = nameOf(holder);
    const account = typeof holder === 'string' ? holder : holder.account;
    for (let count = 0; count < FORGOTTEN_PER_ADD && !this.#quota.fits(account, 1); count += 1)
      this.#forgetOldest(this.#queues.has(account) ? account : name);
    const expiresMs = nowMs + this.#rules.lifeMs;
    const [first, next, firstMs] = this.#queues.get(name) ?? [0, 0, expiresMs];
    this.#records.putRecord(this.#entryKey(name, next), [expiresMs, key]);
    const ends = [first, next + 1, firstMs] as const;
    if (typeof holder === 'string') this.#store(name, ends);
    else this.#store(name, [...ends, [account, this.sizeBytes(holder) + chargeOf(key)]]);
    this.#quota.add(account, 1);
  }

  /** Returns the bytes that these records count against `payer`'s size quota. */
  sizeBytes(payer: Payer): number {
    return this.#queues.get(nameOf(payer))?.[3]?.[1] ?? 0;
  }

  /** Deletes an account's or bucket's oldest records, a few per call, until they fit `bytesMax`. */
  trim(payer: Payer, bytesMax: number): void {
    for (let n = 0; n < TRIMMED_PER_ENTRY_MAX && this.sizeBytes(payer) > bytesMax; n += 1)
      this.#forgetOldest(nameOf(payer));
  }

  /** Deletes a bounded number of expired records, in the same order on every Raft replica. */
  evict(nowMs: number): void {
    for (let count = 0; count < EXPIRED_PER_ENTRY_MAX && nowMs > this.#nextExpiryMs; count += 1) {
      let [oldest, oldestMs] = ['', Infinity];
      for (const [name, [, , expiresMs]] of this.#queues) {
        if (expiresMs < oldestMs || (expiresMs === oldestMs && name < oldest))
          [oldest, oldestMs] = [name, expiresMs];
      }
      this.#nextExpiryMs = oldestMs;
      if (oldestMs < nowMs) this.#forgetOldest(oldest);
    }
  }

  #forgetOldest(name: string): void {
    const [first, next, , charge] = this.#queues.get(name) ?? [0, 0, 0];
    if (first === next) return;
    const key = Buffer.from(this.#entryAt(name, first)[1]);
    this.#rules.onForget?.(key);
    this.#records.delete(key);
    this.#records.delete(this.#entryKey(name, first));
    this.#quota.add(charge?.[0] ?? name, -1);
    if (first + 1 < next) {
      const ends = [first + 1, next, this.#entryAt(name, first + 1)[0]] as const;
      this.#store(name, charge ? [...ends, [charge[0], charge[1] - chargeOf(key)]] : ends);
    } else {
      this.#queues.delete(name);
      this.#records.delete(this.#queueKey(name));
    }
  }

  #entryAt(name: string, position: number): readonly [expiresMs: number, key: Uint8Array] {
    const content = this.#records.get(this.#entryKey(name, position));
    if (content === null)
      throw new StoreError('STATE_CORRUPT', { queue: this.#rules.letter, position });
    return decodeRecord(content) as [number, Uint8Array];
  }

  #store(name: string, queue: Queue): void {
    this.#queues.set(name, queue);
    this.#records.putRecord(this.#queueKey(name), queue);
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, queue[2]);
  }

  #queueKey(name: string): Buffer {
    return plainKey('x', Buffer.from(this.#rules.letter.toUpperCase() + name));
  }

  #entryKey(name: string, position: number): Buffer {
    return plainKey('x', Buffer.from(`${this.#rules.letter}${name}/${position}`));
  }
}

function nameOf(holder: Holder): string {
  return typeof holder === 'string' ? holder : `*${holder.scope}`;
}
