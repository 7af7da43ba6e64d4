import type { Clock, Random } from '@azimuth/common';

import type {
  KeyRange,
  KeyValueOperation,
  KeyValueStore,
  RangeReader,
} from '../../../packages/metadata-raft/src/state-machine/engine/key-value-store';
import type { MemoryKeyValueStore } from '../../../packages/metadata-raft/src/state-machine/engine/memory-key-value-store';

const WRITE_MS = 0.05;
const META_KEY = Buffer.from('m');
const EVERYTHING: KeyRange = { from: Buffer.alloc(0), to: Buffer.alloc(8, 0xff) };
const KEYS_MAX = 1_000_000;

/**
 * The store during one life of a process. Writes take time. A write that is unfinished when the
 * process dies has no effect. The content outlives the process, like files do.
 */
export class SimKeyValueStore implements KeyValueStore {
  readonly #content: MemoryKeyValueStore;
  readonly #clock: Clock;

  /** `clock` runs nothing after the process has died. */
  constructor(content: MemoryKeyValueStore, clock: Clock) {
    this.#content = content;
    this.#clock = clock;
  }

  get(key: Buffer): Buffer | undefined {
    return this.#content.get(key);
  }

  write(operations: readonly KeyValueOperation[]): Promise<void> {
    return this.#later(() => this.#content.write(operations));
  }

  range(range: KeyRange): RangeReader {
    return this.#content.range(range);
  }

  clear(): Promise<void> {
    return this.#later(() => this.#content.clear());
  }

  markDamaged(): void {
    this.#content.markDamaged();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #later(action: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#clock.schedule(WRITE_MS, () => {
        action().then(resolve, reject);
      });
    });
  }
}

/**
 * Simulates a power cut for a store that is never synced. Some records are lost, but the stored
 * index claims that all are present. The node must not trust such a store.
 */
export async function tearStore(store: MemoryKeyValueStore, random: Random): Promise<void> {
  const pairs = await store.range(EVERYTHING).next(KEYS_MAX);
  const lost = pairs
    .filter(([key]) => !key.equals(META_KEY) && random.below(2) === 0)
    .map(([key]) => ({ key, value: null }));
  await store.write(lost);
}
