import { hash } from 'node:crypto';

import type { CheckedStore } from '../../engine/checked-store';
import { invertedSequence, recordKey } from '../record-keys';

/** Log2 of the skip list's fan-out: each level has about 1/16 of the level below. */
const LEVEL_BITS = 4;
const LEVELS = 5;
/** The head of each skip list level: a sequence number above that of any real version. */
const START = Number.MAX_SAFE_INTEGER;
const END = 0;

/** `address` is a bucket id and an object key, encoded for use in database keys. */
interface AddressedKey {
  readonly address: Buffer;
}

/**
 * The upper levels of a skip list over a key's versions (Pugh, CACM 33(6), 1990). When replication
 * delivers an old version, this finds where to insert it without reading all newer ones.
 */
export class VersionSkipList {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** The lowest sequence number above `sequence` in the key's skip list; `START` if none. */
  above(at: AddressedKey, sequence: number): number {
    return this.#path(at, sequence)[0] ?? START;
  }

  add(at: AddressedKey, sequence: number): void {
    for (const [level, newer] of this.#neighbours(at, sequence).entries()) {
      this.#link(at, level, sequence, this.#next(at, level, newer));
      this.#link(at, level, newer, sequence);
    }
  }

  remove(at: AddressedKey, sequence: number): void {
    for (const [level, newer] of this.#neighbours(at, sequence).entries()) {
      if (this.#next(at, level, newer) !== sequence) return;
      this.#link(at, level, newer, this.#next(at, level, sequence));
      this.#link(at, level, sequence, END);
    }
  }

  /** Returns the next newer skip list node on each level to which this version belongs. */
  #neighbours(at: AddressedKey, sequence: number): readonly number[] {
    const height = heightOf(at, sequence);
    return height === 0 ? [] : this.#path(at, sequence).slice(0, height);
  }

  /** For each skip list level, lowest first, returns the closest node newer than `sequence`. */
  #path(at: AddressedKey, sequence: number): readonly number[] {
    const path: number[] = [];
    let newer = START;
    for (let level = LEVELS - 1; level >= 0; level -= 1) {
      let next = this.#next(at, level, newer);
      while (next > sequence) [newer, next] = [next, this.#next(at, level, next)];
      path.unshift(newer);
    }
    return path;
  }

  #next(at: AddressedKey, level: number, sequence: number): number {
    return (this.#records.getRecord(linkKey(at, level, sequence)) ?? END) as number;
  }

  #link(at: AddressedKey, level: number, sequence: number, next: number): void {
    if (next === END) this.#records.delete(linkKey(at, level, sequence));
    else this.#records.putRecord(linkKey(at, level, sequence), next);
  }
}

function linkKey({ address }: AddressedKey, level: number, sequence: number): Buffer {
  return recordKey('l', address, Buffer.concat([Buffer.of(level), invertedSequence(sequence)]));
}

/**
 * Derives a version's skip list height from a hash. The hash includes the random bucket id, so even
 * a tenant that controls `sequence` cannot unbalance the list.
 */
function heightOf(at: AddressedKey, sequence: number): number {
  const bits = hash('sha256', linkKey(at, 0, sequence), 'buffer').readUInt32BE();
  return Math.floor(Math.clz32(bits) / LEVEL_BITS);
}
