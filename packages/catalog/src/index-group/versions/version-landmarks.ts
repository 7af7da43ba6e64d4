import { hash } from 'node:crypto';

import type { CheckedStore } from '../../engine/checked-store';
import { invertedSequence, recordKey } from '../record-keys';

/** Each level has about one in 16 of the versions of the level below. */
const LEVEL_BITS = 4;
const LEVELS = 5;
/** Each level begins with this sequence, which no version has. */
const START = Number.MAX_SAFE_INTEGER;
const END = 0;

/** An object key. `address` is the common part of all its record keys. */
interface KeyPlace {
  readonly address: Buffer;
}

/**
 * The upper levels of a skip list over the versions of a key (Pugh, CACM 33(6), 1990).
 * A replica that belongs below thousands of versions begins its way there at the next landmark.
 *
 * Only one write in 16 makes a landmark and touches these records. A key with a single version has
 * none.
 */
export class VersionLandmarks {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Returns a sequence that is newer than `sequence`: that of the next landmark, if there is one. */
  above(at: KeyPlace, sequence: number): number {
    return this.#path(at, sequence)[0] ?? START;
  }

  add(at: KeyPlace, sequence: number): void {
    for (const [level, newer] of this.#neighbours(at, sequence).entries()) {
      this.#link(at, level, sequence, this.#next(at, level, newer));
      this.#link(at, level, newer, sequence);
    }
  }

  remove(at: KeyPlace, sequence: number): void {
    for (const [level, newer] of this.#neighbours(at, sequence).entries()) {
      if (this.#next(at, level, newer) !== sequence) return;
      this.#link(at, level, newer, this.#next(at, level, sequence));
      this.#link(at, level, sequence, END);
    }
  }

  /** Returns the next newer landmark on each level to which this version belongs. */
  #neighbours(at: KeyPlace, sequence: number): readonly number[] {
    const height = heightOf(at, sequence);
    return height === 0 ? [] : this.#path(at, sequence).slice(0, height);
  }

  /** Returns the next newer landmark on each level, from the lowest one up. */
  #path(at: KeyPlace, sequence: number): readonly number[] {
    const path: number[] = [];
    let newer = START;
    for (let level = LEVELS - 1; level >= 0; level -= 1) {
      let next = this.#next(at, level, newer);
      while (next > sequence) [newer, next] = [next, this.#next(at, level, next)];
      path.unshift(newer);
    }
    return path;
  }

  #next(at: KeyPlace, level: number, sequence: number): number {
    return (this.#records.getRecord(linkKey(at, level, sequence)) ?? END) as number;
  }

  #link(at: KeyPlace, level: number, sequence: number, next: number): void {
    if (next === END) this.#records.delete(linkKey(at, level, sequence));
    else this.#records.putRecord(linkKey(at, level, sequence), next);
  }
}

function linkKey({ address }: KeyPlace, level: number, sequence: number): Buffer {
  return recordKey('l', address, Buffer.concat([Buffer.of(level), invertedSequence(sequence)]));
}

/**
 * Returns the number of levels to which a version belongs. A tenant chooses the sequences of its
 * replicas. The address has the random id of the bucket, so it cannot choose their heights too.
 */
function heightOf(at: KeyPlace, sequence: number): number {
  const bits = hash('sha256', linkKey(at, 0, sequence), 'buffer').readUInt32BE();
  return Math.floor(Math.clz32(bits) / LEVEL_BITS);
}
