import { getOrAdd } from '@azimuth/common';
import type { ChecksumAlgorithm } from '@azimuth/records';
import { createXXHash128, createXXHash3, createXXHash64 } from 'hash-wasm';
import type { IHasher } from 'hash-wasm';

export type XxHashAlgorithm = Extract<ChecksumAlgorithm, 'XXHASH64' | 'XXHASH3' | 'XXHASH128'>;

/** One hash of the xxHash family, with seed 0. Its digest is in canonical form: big-endian. */
export interface XxHash {
  update(bytes: Uint8Array): void;
  /** Returns the digest. The hash must not be used afterwards. */
  finish(): Buffer;
}

const CREATORS: Readonly<Record<XxHashAlgorithm, () => Promise<IHasher>>> = {
  XXHASH64: () => createXXHash64(),
  XXHASH3: () => createXXHash3(),
  XXHASH128: () => createXXHash128(),
};

const sharedHashers = new Map<XxHashAlgorithm, SharedHasher>();

/** Opens a hash; any number may be open. The first use of an algorithm compiles its WASM. */
export async function openXxHash(algorithm: XxHashAlgorithm): Promise<XxHash> {
  let hasher = sharedHashers.get(algorithm);
  if (hasher === undefined) {
    const created = new SharedHasher(await CREATORS[algorithm]());
    // Another caller may have created the hasher while we waited.
    hasher = getOrAdd(sharedHashers, algorithm, () => created);
  }
  return hasher.open();
}

/** One hash computation. `state` saves its progress while another one uses the shared hasher. */
interface Run {
  state: Uint8Array | null;
}

/**
 * One WASM instance that all bodies in flight share. Calls are synchronous, so it is enough to swap
 * the state (at most 600 bytes) between bodies. A swap takes 3 µs; hashing 64 KiB takes 7 to 13 µs.
 * An instance per body would need 128 KiB, asynchronous creation, and freeing on every error path.
 */
class SharedHasher {
  readonly #hasher: IHasher;
  /** The hash whose state is currently loaded in the shared WASM instance. */
  #current: Run | null = null;

  constructor(hasher: IHasher) {
    this.#hasher = hasher;
  }

  open(): XxHash {
    const run: Run = { state: null };
    return {
      update: (bytes) => {
        this.#switchTo(run);
        this.#hasher.update(bytes);
      },
      finish: () => {
        this.#switchTo(run);
        this.#current = null;
        return Buffer.from(this.#hasher.digest('binary'));
      },
    };
  }

  #switchTo(run: Run): void {
    if (this.#current === run) return;
    if (this.#current !== null) this.#current.state = this.#hasher.save();
    if (run.state === null) this.#hasher.init();
    else this.#hasher.load(run.state);
    this.#current = run;
  }
}
