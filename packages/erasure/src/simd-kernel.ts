import { CombinationCache } from './combination-cache';
import { SHARDS_MAX } from './encoding-matrix';
import type { ErasureProfile } from './encoding-matrix';
import { NIBBLE_TABLE_BYTES } from './galois-field';
import { KERNEL_WASM_BASE64 } from './gen/kernel-wasm';
import type { Kernel, ShardBlock } from './kernel';
import { instantiateWasm, WASM_PAGE_BYTES } from './wasm';

const TABLES_OFFSET = 1024;
/** Size of the largest set of coefficient tables: k · m is greatest for 16+16. */
const TABLES_BYTES = (SHARDS_MAX / 2) ** 2 * NIBBLE_TABLE_BYTES;
const SOURCES_OFFSET = TABLES_OFFSET + TABLES_BYTES;
const TARGETS_OFFSET = SOURCES_OFFSET + SHARDS_MAX * 4;

interface KernelExports {
  combine(
    tables: number,
    k: number,
    rows: number,
    ...rest: [sources: number, targets: number, lengthBytes: number]
  ): void;
}

/** The compiled `kernel/kernel.ts` with its own memory. Needs WebAssembly SIMD. */
export class SimdKernel implements Kernel {
  readonly memory: Uint8Array;
  readonly #exports: KernelExports;
  readonly #addresses: Uint32Array;
  readonly #combinations = new CombinationCache();
  /** The coefficient tables now in the kernel's memory. Most calls reuse them. */
  #loaded: Uint8Array | null = null;

  constructor(pages: number) {
    const { memory, exports } = instantiateWasm(KERNEL_WASM_BASE64, pages);
    this.memory = memory;
    this.#exports = exports as KernelExports;
    this.#addresses = new Uint32Array(memory.buffer, 0, WASM_PAGE_BYTES / 4);
  }

  computeShards(
    profile: ErasureProfile,
    sources: readonly ShardBlock[],
    targets: readonly ShardBlock[],
    blockBytes: number,
  ): void {
    const { tables } = this.#combinations.get(profile, sources.map(indexOf), targets.map(indexOf));
    this.#run(tables, sources.map(offsetOf), targets.map(offsetOf), blockBytes);
  }

  combine(
    coefficients: Uint8Array,
    sourceOffsets: readonly number[],
    targetOffset: number,
    blockBytes: number,
  ): void {
    const { tables } = this.#combinations.ofCoefficients(coefficients);
    this.#run(tables, sourceOffsets, [targetOffset], blockBytes);
  }

  #run(
    tables: Uint8Array,
    sources: readonly number[],
    targets: readonly number[],
    blockBytes: number,
  ): void {
    if (this.#loaded !== tables) {
      this.memory.set(tables, TABLES_OFFSET);
      this.#loaded = tables;
    }
    this.#addresses.set(sources, SOURCES_OFFSET / 4);
    this.#addresses.set(targets, TARGETS_OFFSET / 4);
    this.#exports.combine(
      TABLES_OFFSET,
      sources.length,
      targets.length,
      SOURCES_OFFSET,
      TARGETS_OFFSET,
      blockBytes,
    );
  }
}

const indexOf = ({ shardIndex }: ShardBlock): number => shardIndex;
const offsetOf = ({ offset }: ShardBlock): number => offset;
