import { SharedRoom, StoreError } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { pastPrefix, plainKey } from './record-keys';

/** Each record that is added may remove more than one, so that a share that has shrunk is met. */
const FORGOTTEN_PER_ADD = 2;
const EXPIRED_PER_ENTRY_MAX = 4;

/** The positions of the records of one account, without gaps, and when the first one expires. */
type Queue = readonly [head: number, tail: number, expiresMs: number];

interface ExpiryRules {
  /** Tells the queues of this kind from others. See `record-keys.ts`. */
  readonly letter: 'c' | 'g' | 'r';
  /** For all accounts together. */
  readonly recordsMax: number;
  readonly lifeMs: number;
  /** Called before a record is deleted. A split or a command may have deleted it already. */
  readonly onForget?: (key: Buffer) => void;
}

/**
 * Bounds the records that tenants cause and that no quota counts. A record is deleted after its
 * life, or when later ones fill the share of its account. It needs exact reads only.
 */
export class ExpiringRecords {
  readonly #records: CheckedStore;
  readonly #rules: ExpiryRules;
  readonly #room: SharedRoom;
  /** By account. None is empty. */
  readonly #queues = new Map<string, Queue>();
  /** No record expires before this time. It only saves reading the queues. */
  #quietUntilMs = 0;

  constructor(records: CheckedStore, rules: ExpiryRules) {
    this.#records = records;
    this.#rules = rules;
    this.#room = new SharedRoom(rules.recordsMax);
  }

  async load(): Promise<void> {
    this.#queues.clear();
    this.#room.clear();
    this.#quietUntilMs = 0;
    const from = this.#queueKey('');
    await this.#records.readAll({ from, to: pastPrefix(from) }, (key, content) => {
      const [account, queue] = [key.toString('utf8', 2), decodeRecord(content) as Queue];
      this.#queues.set(account, queue);
      this.#room.add(account, queue[1] - queue[0]);
    });
  }

  /** Takes charge of the new record with this key. */
  add(key: Buffer, account: string, nowMs: number): void {
    for (let count = 0; count < FORGOTTEN_PER_ADD && !this.#room.fits(account, 1); count += 1)
      this.#forgetOldest(account);
    const expiresMs = nowMs + this.#rules.lifeMs;
    const [first, next, firstMs] = this.#queues.get(account) ?? [0, 0, expiresMs];
    this.#records.putRecord(this.#placeKey(account, next), [expiresMs, key]);
    this.#store(account, [first, next + 1, firstMs]);
    this.#room.add(account, 1);
  }

  /** Deletes a bounded number of expired records. All replicas choose the same. */
  evict(nowMs: number): void {
    for (let count = 0; count < EXPIRED_PER_ENTRY_MAX && nowMs > this.#quietUntilMs; count += 1) {
      let [oldest, oldestMs] = ['', Infinity];
      for (const [account, [, , expiresMs]] of this.#queues) {
        if (expiresMs < oldestMs || (expiresMs === oldestMs && account < oldest))
          [oldest, oldestMs] = [account, expiresMs];
      }
      this.#quietUntilMs = oldestMs;
      if (oldestMs < nowMs) this.#forgetOldest(oldest);
    }
  }

  #forgetOldest(account: string): void {
    const [first, next] = this.#queues.get(account) ?? [0, 0];
    if (first === next) return;
    const key = Buffer.from(this.#placeAt(account, first)[1]);
    this.#rules.onForget?.(key);
    this.#records.delete(key);
    this.#records.delete(this.#placeKey(account, first));
    this.#room.add(account, -1);
    if (first + 1 < next) {
      this.#store(account, [first + 1, next, this.#placeAt(account, first + 1)[0]]);
    } else {
      this.#queues.delete(account);
      this.#records.delete(this.#queueKey(account));
    }
  }

  #placeAt(account: string, position: number): readonly [expiresMs: number, key: Uint8Array] {
    const content = this.#records.get(this.#placeKey(account, position));
    if (content === null)
      throw new StoreError('STATE_CORRUPT', { queue: this.#rules.letter, position });
    return decodeRecord(content) as [number, Uint8Array];
  }

  #store(account: string, queue: Queue): void {
    this.#queues.set(account, queue);
    this.#records.putRecord(this.#queueKey(account), queue);
    this.#quietUntilMs = Math.min(this.#quietUntilMs, queue[2]);
  }

  #queueKey(account: string): Buffer {
    return plainKey('x', Buffer.from(this.#rules.letter.toUpperCase() + account));
  }

  #placeKey(account: string, position: number): Buffer {
    return plainKey('x', Buffer.from(`${this.#rules.letter}${account}/${position}`));
  }
}
