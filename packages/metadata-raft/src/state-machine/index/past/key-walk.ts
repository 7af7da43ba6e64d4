import type { ListPosition, VersionHead } from '@azimuth/records';

import type { CheckedRange } from '../../engine/checked-store';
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
import { decodeRemoved } from './removed-versions';
import type { RemovedVersion } from './removed-versions';

/** A version that exists, or one that was removed. */
export type PastVersion = RemovedVersion | { readonly head: VersionHead; readonly serial: null };

/** False when its bytes are gone, or are kept but hidden from this reader. */
export function isReadable(version: PastVersion, withKept = true): boolean {
  return version.serial === null || (version.isKept && withKept);
}

/** A key with its current version, and with the version that was current at each of some times. */
export interface KeyPast {
  readonly key: string;
  readonly current: VersionHead | null;
  readonly versions: readonly (PastVersion | null)[];
}

/**
 * Goes through the keys that have or had versions, in the order of listings, on one state.
 *
 * The current version is the one with the greatest sequence. So the version at a time is the one
 * with the greatest sequence among those that had been created and not yet removed. A seek passes
 * the later ones, so the cost does not depend on their number.
 */
export class KeyWalk {
  readonly #bucketId: string;
  readonly #leadMs: number;
  readonly #range: CheckedRange;
  readonly #current: RecordCursor;
  readonly #older: RecordCursor;
  readonly #removed: RecordCursor;

  constructor({ records, usage }: IndexState, bucketId: string, prefix: string) {
    this.#bucketId = bucketId;
    this.#leadMs = usage.read(bucketId).leadMs;
    const start = encodeAddressPrefix(bucketId, Buffer.from(prefix));
    const partOf = (kind: 'k' | 'v' | 'R') =>
      [recordKey(kind, start), pastPrefix(recordKey(kind, start))] as const;
    this.#range = records.range({ from: partOf('R')[0], to: partOf('v')[1] });
    this.#current = new RecordCursor(this.#range, ...partOf('k'));
    this.#older = new RecordCursor(this.#range, ...partOf('v'));
    this.#removed = new RecordCursor(this.#range, ...partOf('R'));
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

  /** The key that `take` would return; null at the end. */
  async peek(): Promise<Buffer | null> {
    const pairs = [await this.#current.peek(), await this.#removed.peek()];
    const keys = pairs.flatMap((pair) => (pair === null ? [] : [keyBytesOf(pair[0])]));
    return keys.sort((a, b) => Buffer.compare(a, b))[0] ?? null;
  }

  /** Reads the key that `peek` has returned, and moves past it. */
  async take(keyBytes: Buffer, timesMs: readonly number[]): Promise<KeyPast> {
    const key = keyBytes.toString();
    const address = encodeAddress(this.#bucketId, key);
    const pair = await this.#current.peek();
    const isHere = pair?.[0].equals(recordKey('k', address)) === true;
    const current = isHere ? decodeVersion(key, pair[1]) : null;
    const found = new Map<number, PastVersion>();
    const open = (): number[] => timesMs.filter((timeMs) => !found.has(timeMs));
    const below = (): number => sequenceAfter(Math.max(...open()) + this.#leadMs);
    for await (const version of this.#newestFirst(address, current, below)) {
      const removedMs = version.serial === null ? Infinity : version.removedMs;
      for (const timeMs of open()) {
        if (createdMsOf(version.head) <= timeMs && timeMs < removedMs) found.set(timeMs, version);
      }
      if (open().length === 0) break;
    }
    this.#current.skipTo(pastAddress('k', address));
    this.#removed.skipTo(pastAddress('R', address));
    const versions = timesMs.map((timeMs) => found.get(timeMs) ?? null);
    return { key, current: current?.head ?? null, versions };
  }

  /** Merges the existing and the removed versions. It may pass those at or above `below()`. */
  async *#newestFirst(
    address: Buffer,
    current: StoredVersion | null,
    below: () => number,
  ): AsyncGenerator<PastVersion> {
    const next = async (cursor: RecordCursor, kind: 'v' | 'R') => {
      cursor.skipTo(recordKey(kind, address, invertedSequence(below())));
      const pair = await cursor.peek();
      return pair !== null && startsWith(pair[0], recordKey(kind, address)) ? cursor.take() : null;
    };
    const nextRemoved = async (): Promise<RemovedVersion | null> => {
      const pair = await next(this.#removed, 'R');
      return pair && decodeRemoved(...pair);
    };
    let [existing, removed] = [current, await nextRemoved()];
    while (existing !== null || removed !== null) {
      if (removed !== null && removed.head.sequence > (existing?.head.sequence ?? 0)) {
        yield removed;
        removed = await nextRemoved();
      } else if (existing !== null) {
        yield { head: existing.head, serial: null };
        const pair = existing.olderSequence === 0 ? null : await next(this.#older, 'v');
        existing = pair && decodeVersion(existing.head.key, pair[1]);
      }
    }
  }
}
