import { lowerBound } from '@azimuth/common';

import type { KvOperation } from './kv-engine';

const LEAF_KEYS_MAX = 128;

interface Leaf {
  /** Identifies the map that may modify this leaf in place. Other maps must copy it first. */
  readonly owner: object;
  readonly keys: string[];
  readonly values: string[];
}

/**
 * A sorted map of byte strings with cheap clones: a copy-on-write B+ tree of two levels. Keys and
 * values are Latin-1 strings, which are immutable and sort like their bytes.
 */
export class OrderedMap {
  #token = {};
  #leaves: Leaf[] = [{ owner: this.#token, keys: [], values: [] }];
  /** For each leaf but the last, the greatest key that it may hold. */
  #separators: string[] = [];

  get(key: string): string | undefined {
    const { keys, values } = this.#leaves[lowerBound(this.#separators, key)] as Leaf;
    const at = lowerBound(keys, key);
    return keys[at] === key ? values[at] : undefined;
  }

  /** Sets a key's value. Null deletes the key. */
  set(key: string, value: string | null): void {
    const index = lowerBound(this.#separators, key);
    const { keys, values } = this.#ownLeaf(index);
    const at = lowerBound(keys, key);
    const oldCount = keys[at] === key ? 1 : 0;
    if (value === null) {
      keys.splice(at, oldCount);
      values.splice(at, oldCount);
    } else {
      keys.splice(at, oldCount, key);
      values.splice(at, oldCount, value);
    }
    if (keys.length > LEAF_KEYS_MAX) {
      const half = LEAF_KEYS_MAX / 2;
      const upper = { owner: this.#token, keys: keys.splice(half), values: values.splice(half) };
      this.#leaves.splice(index + 1, 0, upper);
      this.#separators.splice(index, 0, keys[half - 1] as string);
    } else if (keys.length === 0 && index < this.#separators.length) {
      this.#leaves.splice(index, 1);
      this.#separators.splice(index, 1);
    }
  }

  apply(operations: readonly KvOperation[]): void {
    for (const { key, value } of operations) {
      this.set(key.toString('latin1'), value?.toString('latin1') ?? null);
    }
  }

  /** Yields the entries from the key `start` on. The map must not change meanwhile. */
  *entries(start = ''): Generator<[key: string, value: string]> {
    for (let index = lowerBound(this.#separators, start); index < this.#leaves.length; index += 1) {
      const { keys, values } = this.#leaves[index] as Leaf;
      for (let at = lowerBound(keys, start); at < keys.length; at += 1) {
        yield [keys[at] as string, values[at] as string];
      }
    }
  }

  clone(): OrderedMap {
    const clone = new OrderedMap();
    clone.#leaves = this.#leaves.slice();
    clone.#separators = this.#separators.slice();
    this.#token = {};
    return clone;
  }

  #ownLeaf(index: number): Leaf {
    const leaf = this.#leaves[index] as Leaf;
    if (leaf.owner === this.#token) return leaf;
    const copy = { owner: this.#token, keys: leaf.keys.slice(), values: leaf.values.slice() };
    return (this.#leaves[index] = copy);
  }
}
