import { lowerBound } from '@azimuth/common';

import type { KeyRange, KeyValueOperation, KeyValueStore, RangeReader } from './key-value-store';

/**
 * An ordered map in memory, for tests, simulation and clusters in one process. Keys are Latin-1
 * strings, whose order is the order of their bytes.
 */
export class MemoryKeyValueStore implements KeyValueStore {
  #values = new Map<string, Buffer>();
  #sortedKeys: string[] = [];
  /** Copy-on-write flag: true while a reader may hold `#values` and `#sortedKeys`. */
  #isShared = false;
  #isCorrupt = false;

  get(key: Buffer): Buffer | undefined {
    return this.#values.get(key.toString('latin1'));
  }

  write(operations: readonly KeyValueOperation[]): Promise<void> {
    if (this.#isShared) {
      this.#values = new Map(this.#values);
      this.#sortedKeys = this.#sortedKeys.slice();
      this.#isShared = false;
    }
    for (const { key, value } of operations) {
      const name = key.toString('latin1');
      const isPresent = this.#values.has(name);
      if (value === null) {
        if (!isPresent) continue;
        this.#values.delete(name);
        this.#sortedKeys.splice(lowerBound(this.#sortedKeys, name), 1);
      } else {
        this.#values.set(name, value);
        if (!isPresent) this.#sortedKeys.splice(lowerBound(this.#sortedKeys, name), 0, name);
      }
    }
    return Promise.resolve();
  }

  range(range: KeyRange): RangeReader {
    this.#isShared = true;
    const [keys, values] = [this.#sortedKeys, this.#values];
    const end = lowerBound(keys, range.to.toString('latin1'));
    let position = lowerBound(keys, range.from.toString('latin1'));
    return {
      next: (limit) => {
        const names = keys.slice(position, Math.min(end, position + limit));
        position += names.length;
        return Promise.resolve(
          names.map((name) => [Buffer.from(name, 'latin1'), values.get(name) as Buffer]),
        );
      },
      seek: (target) => {
        position = lowerBound(keys, target.toString('latin1'));
      },
      close: () => Promise.resolve(),
    };
  }

  clear(): Promise<void> {
    this.#values = new Map();
    this.#sortedKeys = [];
    this.#isShared = false;
    return Promise.resolve();
  }

  markCorrupt(): void {
    this.#isCorrupt = true;
  }

  /** Simulates a restart, which empties a store that was marked corrupt. */
  async reopen(): Promise<void> {
    if (this.#isCorrupt) await this.clear();
    this.#isCorrupt = false;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
