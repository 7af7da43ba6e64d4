import { SHARDS_MAX } from './encoding-matrix';
import type { ErasureProfile } from './encoding-matrix';
import { multiply } from './galois-field';
import type { Kernel, ShardBlock } from './kernel';
import { WASM_PAGE_BYTES } from './wasm';

/** Bytes of each shard that are copied into `reed-solomon-erasure`'s memory at a time. */
const CHUNK_BYTES = WASM_PAGE_BYTES;

/** The WebAssembly exports of `reed-solomon-erasure`. The functions return 0 on success. */
interface Library {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  encode(shards: number, shardBytes: number, k: number, m: number): number;
  reconstruct(
    ...args: [shards: number, shardBytes: number, k: number, m: number, presence: number]
  ): number;
}

/** The loaded library. All kernels of a thread share it, because every call is synchronous. */
let loaded: { library: Library; presenceOffset: number; shardsOffset: number } | undefined;

/** Erasure coding arithmetic for processors without SIMD, using `reed-solomon-erasure`. */
export class PortableKernel implements Kernel {
  readonly memory: Uint8Array;
  readonly #loaded = (loaded ??= loadLibrary());

  constructor(pages: number) {
    this.memory = new Uint8Array(pages * WASM_PAGE_BYTES);
  }

  computeShards(
    { k, m }: ErasureProfile,
    sources: readonly ShardBlock[],
    targets: readonly ShardBlock[],
    blockBytes: number,
  ): void {
    const { library, presenceOffset, shardsOffset } = this.#loaded;
    // The library's memory may grow in any call, which invalidates earlier views.
    const view = (offset: number, lengthBytes: number): Uint8Array =>
      new Uint8Array(library.memory.buffer, offset, lengthBytes);
    const presence = view(presenceOffset, k + m).fill(0);
    for (const { shardIndex } of sources) presence[shardIndex] = 1;
    const hasAllData = sources.every(({ shardIndex }) => shardIndex < k);
    const needsParity = targets.some(({ shardIndex }) => shardIndex >= k);
    for (let from = 0; from < blockBytes; from += CHUNK_BYTES) {
      const chunkBytes = Math.min(CHUNK_BYTES, blockBytes - from);
      const chunkOf = (shardIndex: number): Uint8Array =>
        view(shardsOffset + shardIndex * chunkBytes, chunkBytes);
      for (const { shardIndex, offset } of sources)
        chunkOf(shardIndex).set(this.memory.subarray(offset + from, offset + from + chunkBytes));
      // The library's `reconstruct` restores only data shards, so parity needs `encode` as well.
      if (!hasAllData) check(library.reconstruct(shardsOffset, chunkBytes, k, m, presenceOffset));
      if (needsParity) check(library.encode(shardsOffset, chunkBytes, k, m));
      for (const { shardIndex, offset } of targets)
        this.memory.set(chunkOf(shardIndex), offset + from);
    }
  }

  /** Sums the sources times their coefficients in GF(256). The Reed-Solomon library lacks this. */
  combine(
    coefficients: Uint8Array,
    sourceOffsets: readonly number[],
    targetOffset: number,
    blockBytes: number,
  ): void {
    const target = this.memory.subarray(targetOffset, targetOffset + blockBytes).fill(0);
    coefficients.forEach((coefficient, index) => {
      const products = new Uint8Array(256).map((_, byte) => multiply(coefficient, byte));
      const source = this.memory.subarray(sourceOffsets[index]);
      for (let at = 0; at < blockBytes; at += 1)
        target[at] = (target[at] as number) ^ (products[source[at] as number] as number);
    });
  }
}

function check(status: number): void {
  if (status !== 0) throw new RangeError(`reed-solomon-erasure failed with status ${status}`);
}

function loadLibrary(): NonNullable<typeof loaded> {
  // Load the raw WebAssembly module, because the package's main module hides its memory.
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- lazy, synchronous load
  const library = require('reed-solomon-erasure/reed_solomon_erasure_bg.js') as Library;
  // The library exports no allocator, so put our buffers in new pages, which it will not allocate.
  const presenceOffset = library.memory.grow(1 + SHARDS_MAX) * WASM_PAGE_BYTES;
  return { library, presenceOffset, shardsOffset: presenceOffset + WASM_PAGE_BYTES };
}
