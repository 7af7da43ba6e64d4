import { assert, StoreError } from '@azimuth/common';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type {
  KeyRange,
  KeyValueOperation,
  KeyValuePair,
  KeyValueStore,
  OldBodiesQuery,
  RangeReader,
} from './key-value-store';

/** A range reader that verifies each value. Its `next` throws StoreError STATE_CORRUPT. */
export type CheckedRange = RangeReader;

const CHECKSUM_BYTES = 4;
const READ_SIZE = 1_000;

interface RecordFilter {
  passes(key: Buffer, content: Buffer): boolean;
  /** After `passes` has rejected `key`, returns the key to seek to; null for the next record. */
  skipFrom(key: Buffer): Buffer | null;
}

/** A hash chained over all applied changes. Replicas compare it to find out whether they agree. */
export interface StateDigest {
  readonly high: number;
  readonly low: number;
}

/**
 * The records of a state machine, on top of a store that is not trusted.
 *
 * S1 Every value carries a CRC-32C over key and value, which each read verifies.
 * S2 Changes collect in memory. One atomic write stores them together with the applied index. `get`
 *    also sees changes that are not written yet.
 * S3 Replicas compare `digest`, a running hash of all changes. So it depends only on the sequence
 *    of changes, not on how they were batched into writes.
 */
export class CheckedStore {
  readonly #store: KeyValueStore;
  readonly #changes = new Map<string, KeyValueOperation>();
  /** Records read since {@link beginBatch}; null between batches. */
  #reads: Map<string, Buffer | null> | null = null;
  #digestHigh = 0;
  #digestLow = 0;
  /** Filters the records of range reads. A change does not affect readers that are already open. */
  filter: RecordFilter | null = null;

  constructor(store: KeyValueStore) {
    this.#store = store;
  }

  get digest(): StateDigest {
    return { high: this.#digestHigh, low: this.#digestLow };
  }

  set digest(digest: StateDigest) {
    this.#digestHigh = digest.high;
    this.#digestLow = digest.low;
  }

  /** Starts to cache reads. The cache lasts until {@link write}. */
  beginBatch(): void {
    this.#reads = new Map();
  }

  /** Reads a verified record, including buffered changes. @throws StoreError STATE_CORRUPT */
  get(key: Buffer): Buffer | null {
    const name = key.toString('latin1');
    const change = this.#changes.get(name);
    if (change !== undefined) return contentOf(change);
    const known = this.#reads?.get(name);
    if (known !== undefined) return known;
    const value = this.#store.get(key);
    const content = value === undefined ? null : verifiedContent(key, value);
    this.#reads?.set(name, content);
    return content;
  }

  getRecord(key: Buffer): unknown {
    const content = this.get(key);
    return content === null ? null : decodeRecord(content);
  }

  putRecord(key: Buffer, record: unknown): void {
    this.put(key, encodeRecord(record));
  }

  /** Buffers a write. `content` may come in pieces, so that large values are copied only once. */
  put(key: Buffer, ...content: readonly Uint8Array[]): void {
    const value = withChecksum(key, content);
    this.#chain(value.readUInt32LE(value.length - CHECKSUM_BYTES));
    const name = key.toString('latin1');
    this.#changes.set(name, { key, value, isReplacement: this.#reads?.get(name) != null });
  }

  /** Like `put`, but left out of `digest`, the hash of all changes that replicas compare. */
  putUnchained(key: Buffer, content: Uint8Array): void {
    this.#changes.set(key.toString('latin1'), { key, value: withChecksum(key, [content]) });
  }

  delete(key: Buffer): void {
    this.#chain(~crc32c(key));
    this.#changes.set(key.toString('latin1'), { key, value: null });
  }

  /** Drops the buffered changes. Call it when the underlying store's content is replaced. */
  discard(): void {
    this.#changes.clear();
    this.#reads = null;
  }

  async write(): Promise<void> {
    this.#reads = null;
    const operations = [...this.#changes.values()];
    await this.#store.write(operations);
    // S2: one write runs at a time, and nothing may change during it.
    assert(this.#changes.size === operations.length, 'changed during a write');
    this.#changes.clear();
  }

  /** Opens a range reader over written records. It does not see buffered changes. */
  range(range: KeyRange, filter = this.filter): CheckedRange {
    const reader = this.#store.range(range);
    return {
      async next(limit) {
        for (;;) {
          const pairs = await reader.next(limit);
          const all = pairs.map(([key, value]) => [key, verifiedContent(key, value)] as const);
          const last = all.at(-1);
          if (filter === null || last === undefined) return all;
          const passed = all.filter((pair) => filter.passes(...pair));
          if (passed.length > 0) return passed;
          const target = filter.skipFrom(last[0]);
          if (target !== null) reader.seek(target);
        }
      },
      seek: (target) => reader.seek(target),
      close: () => reader.close(),
    };
  }

  /**
   * Returns the first `limit` records of a range, or all if fewer. Ignores buffered writes.
   *
   * @throws StoreError STATE_CORRUPT
   */
  async readPage(keys: KeyRange, limit: number): Promise<readonly KeyValuePair[]> {
    const range = this.range(keys);
    try {
      const page: KeyValuePair[] = [];
      while (page.length < limit) {
        const pairs = await range.next(limit - page.length);
        if (pairs.length === 0) break;
        page.push(...pairs);
      }
      return page;
    } finally {
      await range.close();
    }
  }

  /** `KeyValueStore.nextOldBodies`, with checksums verified. @throws StoreError STATE_CORRUPT */
  nextOldBodies(query: OldBodiesQuery): readonly KeyValuePair[] | null {
    const pairs = this.#store.nextOldBodies?.(query);
    const all = pairs?.map(([key, value]) => [key, verifiedContent(key, value)] as const);
    return all?.filter((pair) => this.filter?.passes(...pair) ?? true) ?? null;
  }

  /** Visits a range in key order, ignoring buffered changes. @throws StoreError STATE_CORRUPT */
  async readAll(keys: KeyRange, visit: (key: Buffer, content: Buffer) => void): Promise<void> {
    const range = this.range(keys);
    try {
      for (;;) {
        const pairs = await range.next(READ_SIZE);
        if (pairs.length === 0) return;
        for (const [key, content] of pairs) visit(key, content);
      }
    } finally {
      await range.close();
    }
  }

  #chain(word: number): void {
    this.#digestHigh = (Math.imul(this.#digestHigh ^ word, 0x9e3779b1) + this.#digestLow) | 0;
    this.#digestLow = Math.imul(this.#digestLow + word, 0x85ebca6b) ^ (this.#digestHigh >>> 15);
  }
}

function withChecksum(key: Buffer, pieces: readonly Uint8Array[]): Buffer {
  let sizeBytes = 0;
  for (const piece of pieces) sizeBytes += piece.length;
  const value = Buffer.allocUnsafe(sizeBytes + CHECKSUM_BYTES);
  let offset = 0;
  for (const piece of pieces) {
    value.set(piece, offset);
    offset += piece.length;
  }
  value.writeUInt32LE(crc32c(value.subarray(0, sizeBytes), crc32c(key)), sizeBytes);
  return value;
}

/** Strips the checksum from a pending write's value, unverified because it never left memory. */
function contentOf({ value }: KeyValueOperation): Buffer | null {
  return value === null ? null : value.subarray(0, value.length - CHECKSUM_BYTES);
}

export function verifiedContent(key: Buffer, value: Buffer): Buffer {
  const sizeBytes = value.length - CHECKSUM_BYTES;
  if (sizeBytes >= 0) {
    const content = value.subarray(0, sizeBytes);
    if (crc32c(content, crc32c(key)) === value.readUInt32LE(sizeBytes)) return content;
  }
  throw new StoreError('STATE_CORRUPT', { record: key.subarray(0, 1).toString('latin1') });
}
