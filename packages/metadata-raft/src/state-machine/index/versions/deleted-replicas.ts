import { SharedRoom, StoreError } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';
import type { ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { plainKey, recordKey, uploadSuffix } from '../record-keys';
import { isFromElsewhere, placeOf } from './version-order';
import type { KeyAddress } from './version-store';

/** A region that was cut off for longer may bring back what was deleted here meanwhile. */
export const OUTAGE_MS_MAX = 30 * 24 * 3_600_000;
/** For all accounts. A record and its place in a queue take about 350 bytes together. */
const DELETED_MAX = 4_000_000;
/** One entry adds at most one record, and removes more. */
const FORGOTTEN_PER_ADD = 2;
const EXPIRED_PER_ENTRY_MAX = 4;

/** The positions of the records of one account, without gaps, and when the first one expires. */
type Queue = readonly [head: number, tail: number, expiresMs: number];

interface Deletion {
  readonly versionId: string;
  /** Null when the version was not here. */
  readonly head: VersionHead | null;
  /** The account that the record counts against. A replica could name any, so not its owner. */
  readonly account: string;
}

/**
 * The versions of other regions that were deleted here by their id.
 *
 * A region sends a copy again when it did not get the answer, and that can be long after the first
 * copy. The version must then not come back. A deletion is forgotten after `OUTAGE_MS_MAX`, or when
 * later ones fill the share of its account. A replica that has been here for `OUTAGE_MS_MAX` leaves
 * no record when it is deleted, so the expiry of old versions costs nothing.
 */
export class DeletedReplicas {
  readonly #records: CheckedStore;
  readonly #room: SharedRoom;
  /** By account. None is empty. */
  readonly #queues = new Map<string, Queue>();
  /** No record expires before this time. It only saves reading the queues. */
  #quietUntilMs = 0;

  constructor(records: CheckedStore, deletedMax = DELETED_MAX) {
    this.#records = records;
    this.#room = new SharedRoom(deletedMax);
  }

  async load(): Promise<void> {
    this.#queues.clear();
    this.#room.clear();
    this.#quietUntilMs = 0;
    const keys = { from: Buffer.from('xR'), to: Buffer.from('xS') };
    await this.#records.readAll(keys, (key, content) => {
      const [account, queue] = [key.toString('utf8', 2), decodeRecord(content) as Queue];
      this.#queues.set(account, queue);
      this.#room.add(account, queue[1] - queue[0]);
    });
  }

  /** Notes the deletion of a version. */
  add(at: KeyAddress, { versionId, head, account }: Deletion, nowMs: number): void {
    const isPossible =
      head === null
        ? // Its first copy can still be on its way.
          isFromElsewhere(versionId, at.bucketId, nowMs - OUTAGE_MS_MAX)
        : (head.replica?.receivedMs ?? 0) > nowMs - OUTAGE_MS_MAX;
    if (!isPossible) return;
    const key = deletedKey(at, versionId);
    const isKnown = this.#records.get(key) !== null;
    this.#records.putRecord(key, head === null ? 0 : placeOf(head.replica ?? head));
    if (isKnown) return;
    for (let count = 0; count < FORGOTTEN_PER_ADD && !this.#room.fits(account, 1); count += 1)
      this.#forgetOldest(account);
    const expiresMs = nowMs + OUTAGE_MS_MAX;
    const [first, next, firstMs] = this.#queues.get(account) ?? [0, 0, expiresMs];
    this.#records.putRecord(placeKey(account, next), [expiresMs, key]);
    this.#store(account, [first, next + 1, firstMs]);
    this.#room.add(account, 1);
  }

  /** True when this version was deleted here, or a later one with the same id `null`. */
  has(at: KeyAddress, replica: ReplicaOrigin): boolean {
    const place = this.#records.getRecord(deletedKey(at, replica.versionId)) as number | null;
    return place !== null && (place === 0 || placeOf(replica) <= place);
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
    this.#records.delete(Buffer.from(this.#placeAt(account, first)[1]));
    this.#records.delete(placeKey(account, first));
    this.#room.add(account, -1);
    if (first + 1 < next) {
      this.#store(account, [first + 1, next, this.#placeAt(account, first + 1)[0]]);
    } else {
      this.#queues.delete(account);
      this.#records.delete(queueKey(account));
    }
  }

  #placeAt(account: string, position: number): readonly [expiresMs: number, key: Uint8Array] {
    const content = this.#records.get(placeKey(account, position));
    if (content === null) throw new StoreError('STATE_CORRUPT', { deletedReplica: position });
    return decodeRecord(content) as [number, Uint8Array];
  }

  #store(account: string, queue: Queue): void {
    this.#queues.set(account, queue);
    this.#records.putRecord(queueKey(account), queue);
    this.#quietUntilMs = Math.min(this.#quietUntilMs, queue[2]);
  }
}

function deletedKey(at: KeyAddress, versionId: string): Buffer {
  return recordKey('r', at.address, uploadSuffix(versionId));
}

function queueKey(account: string): Buffer {
  return plainKey('x', Buffer.from(`R${account}`));
}

function placeKey(account: string, position: number): Buffer {
  return plainKey('x', Buffer.from(`r${account}/${position}`));
}
