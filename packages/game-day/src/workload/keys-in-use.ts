import type { Random } from '@azimuth/common';

/** Per-key limits that keep the linearizability check fast. */
export interface KeyLimits {
  readonly operationsMax: number;
  readonly indeterminateWritesMax: number;
}

/** Maximum concurrent operations on one key, which keeps the linearizability check fast. */
const IN_FLIGHT_OF_KEY_MAX = 8;

export interface KeyInUse {
  readonly name: string;
  inFlight: number;
  operations: number;
  indeterminateWrites: number;
  /** The last ETag that a client saw. Conditional requests use it, so that some of them succeed. */
  lastEtag: string | null;
  /** Versions that clients recently wrote or read, without delete markers. Empty if unversioned. */
  readonly versions: { readonly versionId: string; readonly etag: string }[];
}

/** The object keys that clients share. They rotate, to keep linearizability checks cheap. */
export class KeysInUse {
  readonly #prefix: string;
  readonly #limits: KeyLimits;
  readonly #random: Random;
  readonly #keys: KeyInUse[];
  #keyCount = 0;

  constructor(prefix: string, count: number, limits: KeyLimits, random: Random) {
    this.#prefix = prefix;
    this.#limits = limits;
    this.#random = random;
    this.#keys = Array.from({ length: count }, () => this.#newKey());
  }

  /** Runs the action on a random key that has few concurrent operations. */
  async use(action: (key: KeyInUse) => Promise<void>): Promise<void> {
    const key = this.#pick();
    key.operations += 1;
    key.inFlight += 1;
    try {
      await action(key);
    } finally {
      key.inFlight -= 1;
    }
  }

  #pick(): KeyInUse {
    const first = this.#random.below(this.#keys.length);
    for (let step = 0; step < this.#keys.length; step += 1) {
      const slot = (first + step) % this.#keys.length;
      const known = this.#keys[slot];
      const key = known !== undefined && this.#isUsable(known) ? known : this.#newKey();
      this.#keys[slot] = key;
      if (key.inFlight < IN_FLIGHT_OF_KEY_MAX) return key;
    }
    return this.#newKey();
  }

  #isUsable({ operations, indeterminateWrites }: KeyInUse): boolean {
    const { operationsMax, indeterminateWritesMax } = this.#limits;
    return operations < operationsMax && indeterminateWrites < indeterminateWritesMax;
  }

  #newKey(): KeyInUse {
    this.#keyCount += 1;
    const name = `${this.#prefix}-${String(this.#keyCount).padStart(6, '0')}`;
    return {
      name,
      inFlight: 0,
      operations: 0,
      indeterminateWrites: 0,
      lastEtag: null,
      versions: [],
    };
  }
}
