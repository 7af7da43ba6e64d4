import { StoreError } from '@azimuth/common';
import type { HistoryPosition, ListPosition, VersionHead } from '@azimuth/records';

import type { CheckedRange } from '../../engine/checked-store';
import type { BucketUsage } from '../bucket-usage';
import type { IndexState } from '../index-state';
import { startsWith } from '../queries/paging';
import { RecordCursor } from '../queries/record-cursor';
import { decodeVersion } from '../record-codec';
import type { StoredVersion } from '../record-codec';
import {
  encodeAddress,
  encodeAddressPrefix,
  invertedSequence,
  keyBytesOf,
  pastAddress,
  pastKey,
  pastPrefix,
  recordKey,
} from '../record-keys';
import { createdMsOf, sequenceAfter } from '../versions/version-order';
import { decodeRemoved, removedKey } from './removed-versions';
import type { RemovedVersion } from './removed-versions';

/** Approximate number of versions that one query reads, so that it cannot starve other tenants. */
const VERSIONS_READ_MAX = 2_000;
/** Extra versions that a query may read for an object key that its last page left unfinished. */
const RESUMED_READ_MAX = 8_000;

export type HistoricalVersion =
  RemovedVersion | { readonly head: VersionHead; readonly serial: null };

/** True for a live version or, if `withKept`, a deleted one that can still be undeleted. */
export function isReadable(version: HistoricalVersion, withKept = true): boolean {
  return version.serial === null || (version.isKept && withKept);
}

/** A key's current version: now, at a point-in-time restore's target time, and at its start. */
export interface KeyHistory {
  readonly key: string;
  readonly current: VersionHead | null;
  readonly atTime: HistoricalVersion | null;
  readonly atStart: HistoricalVersion | null;
}

/**
 * Iterates in listing order over the keys that have or had versions, on one consistent view.
 *
 * A key's version at a given time is the newest one created and not yet removed by then. To find it
 * without reading the whole history, the search seeks to that time and follows links: each removed
 * version points to the next older one that still existed at its removal.
 */
export class KeyWalk {
  readonly #bucketId: string;
  readonly #usage: BucketUsage;
  readonly #range: CheckedRange;
  readonly #current: RecordCursor;
  readonly #older: RecordCursor;
  readonly #removed: RecordCursor;
  #versionsRead = 0;

  constructor({ records, usage }: IndexState, bucketId: string, prefix: string) {
    this.#bucketId = bucketId;
    this.#usage = usage.read(bucketId);
    const start = encodeAddressPrefix(bucketId, Buffer.from(prefix));
    const partOf = (kind: 'k' | 'v' | 'R') =>
      [recordKey(kind, start), pastPrefix(recordKey(kind, start))] as const;
    this.#range = records.range({ from: partOf('R')[0], to: partOf('v')[1] });
    this.#current = new RecordCursor(this.#range, ...partOf('k'));
    this.#older = new RecordCursor(this.#range, ...partOf('v'));
    this.#removed = new RecordCursor(this.#range, ...partOf('R'));
  }

  /** True once so many versions were read that the query should end its page. */
  get isSpent(): boolean {
    return this.#versionsRead >= VERSIONS_READ_MAX;
  }

  close(): Promise<void> {
    return this.#range.close();
  }

  pass({ key, isPrefix }: ListPosition): void {
    const start = encodeAddressPrefix(this.#bucketId, Buffer.from(key));
    const past = isPrefix ? pastPrefix : pastKey;
    this.#current.skipTo(past(recordKey('k', start)));
    this.#removed.skipTo(past(recordKey('R', start)));
  }

  /** Returns the next object key without advancing; null at the end. */
  async peek(): Promise<Buffer | null> {
    const pairs = [await this.#current.peek(), await this.#removed.peek()];
    const keys = pairs.flatMap((pair) => (pair === null ? [] : [keyBytesOf(pair[0])]));
    return keys.sort((a, b) => Buffer.compare(a, b))[0] ?? null;
  }

  /**
   * Returns the version at `timeMs` of the key that `peek` returned, and advances past the key.
   *
   * @throws StoreError INVALID_ARGUMENT if it would read more than `VERSIONS_READ_MAX` versions
   */
  async versionAt(keyBytes: Buffer, timeMs: number): Promise<HistoricalVersion | null> {
    const past = await this.take(keyBytes, { timeMs, startMs: timeMs, from: null });
    if ('atTime' in past) return past.atTime;
    const limit = `a read at a time passes at most ${VERSIONS_READ_MAX} versions of a key`;
    throw new StoreError('INVALID_ARGUMENT', { limit });
  }

  /**
   * Finds the key's versions that were current at `timeMs`, the target of a point-in-time restore,
   * and at `startMs`, when that restore began. Then moves to the next key. Reads a bounded number
   * of versions. If the one at `timeMs` is still missing, returns a position to pass as `from` to a
   * new walk. If only the other is, uses the current version, if it existed at `startMs`.
   */
  async take(
    keyBytes: Buffer,
    { timeMs, startMs, from }: { timeMs: number; startMs: number; from: HistoryPosition | null },
  ): Promise<KeyHistory | HistoryPosition> {
    const key = keyBytes.toString();
    const address = encodeAddress(this.#bucketId, key);
    const current = await this.#currentOf(key, address);
    const open = new Set([timeMs, startMs]);
    const found = new Map<number, HistoricalVersion>();
    const readMax = this.#versionsRead + VERSIONS_READ_MAX;
    for await (const version of this.#newestFirst(address, current, open)) {
      this.#versionsRead += 1;
      for (const each of [...open].filter((ms) => existedAt(version, ms))) {
        found.set(each, version);
        open.delete(each);
      }
      if (this.#versionsRead === readMax) {
        if (startMs !== timeMs) open.delete(startMs);
        if (from?.key === key) this.#skipTo(address, from);
      }
      if (open.size === 0) break;
      if (this.#versionsRead === readMax + (from?.key === key ? RESUMED_READ_MAX : 0))
        return { key, sequence: version.head.sequence, serial: version.serial };
    }
    this.#current.skipTo(pastAddress('k', address));
    this.#removed.skipTo(pastAddress('R', address));
    const at = (ms: number): HistoricalVersion | null => found.get(ms) ?? ifExistedAt(current, ms);
    return { key, current: current?.head ?? null, atTime: at(timeMs), atStart: at(startMs) };
  }

  /** Moves the cursors to where an earlier call stopped within a key's versions. */
  #skipTo(address: Buffer, { sequence, serial }: HistoryPosition): void {
    this.#older.skipTo(recordKey('v', address, invertedSequence(sequence)));
    this.#removed.skipTo(removedKey({ address }, sequence, serial ?? Number.MAX_SAFE_INTEGER));
  }

  async #currentOf(key: string, address: Buffer): Promise<StoredVersion | null> {
    const pair = await this.#current.peek();
    return pair?.[0].equals(recordKey('k', address)) === true ? decodeVersion(key, pair[1]) : null;
  }

  /** Yields a key's versions, even deleted ones. May skip one that existed at none of `timesMs`. */
  async *#newestFirst(
    address: Buffer,
    current: StoredVersion | null,
    timesMs: ReadonlySet<number>,
  ): AsyncGenerator<HistoricalVersion> {
    const { leadMs, replicaMs } = this.#usage;
    const next = async (cursor: RecordCursor, kind: 'v' | 'R', sequenceMax = Infinity) => {
      const sequence = Math.min(sequenceMax, sequenceAfter(Math.max(...timesMs) + leadMs));
      cursor.skipTo(recordKey(kind, address, invertedSequence(sequence)));
      const pair = await cursor.peek();
      return pair !== null && startsWith(pair[0], recordKey(kind, address)) ? cursor.take() : null;
    };
    const nextRemoved = async (last?: RemovedVersion): Promise<RemovedVersion | null> => {
      const removedMs = last?.removedMs ?? Infinity;
      const mayJump = removedMs > replicaMs && removedMs <= Math.min(...timesMs);
      const pair = await next(this.#removed, 'R', mayJump ? last?.olderSequence : Infinity);
      return pair && decodeRemoved(...pair);
    };
    let [existing, removed] = [current, await nextRemoved()];
    while (existing !== null || removed !== null) {
      if (removed !== null && removed.head.sequence > (existing?.head.sequence ?? 0)) {
        yield removed;
        removed = await nextRemoved(removed);
      } else if (existing !== null) {
        yield { head: existing.head, serial: null };
        const pair = existing.olderSequence === 0 ? null : await next(this.#older, 'v');
        existing = pair && decodeVersion(existing.head.key, pair[1]);
      }
    }
  }
}

function existedAt(version: HistoricalVersion, timeMs: number): boolean {
  const removedMs = version.serial === null ? Infinity : version.removedMs;
  return createdMsOf(version.head) <= timeMs && timeMs < removedMs;
}

function ifExistedAt(current: StoredVersion | null, timeMs: number): HistoricalVersion | null {
  const version = current && { head: current.head, serial: null };
  return version && existedAt(version, timeMs) ? version : null;
}
