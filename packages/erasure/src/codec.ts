import { Arena } from './arena';
import { CombinationCache } from './combination-cache';
import type { Combination } from './combination-cache';
import { checkProfile, SHARDS_MAX } from './encoding-matrix';
import type { ErasureProfile } from './encoding-matrix';
import { NIBBLE_TABLE_BYTES } from './galois-field';
import { instantiateKernel, WASM_PAGE_BYTES } from './kernel';
import type { Kernel } from './kernel';

/** Every block length is a multiple of this size, which is one SIMD vector. */
export const VECTOR_BYTES = 16;

/** A shard to compute, and the offset for its block. */
export interface ReconstructionTarget {
  readonly shardIndex: number;
  readonly offset: number;
}

/** The memory below the arena has the current coefficient tables and the two address lists. */
const TABLES_OFFSET = 1024;
/** k · m is greatest for 16+16. */
const TABLES_BYTES = (SHARDS_MAX / 2) ** 2 * NIBBLE_TABLE_BYTES;
const SOURCES_OFFSET = TABLES_OFFSET + TABLES_BYTES;
const TARGETS_OFFSET = SOURCES_OFFSET + SHARDS_MAX * 4;
const ARENA_OFFSET = WASM_PAGE_BYTES;

/**
 * Systematic Reed–Solomon coding of blocks in the codec's own memory. Bytes can go from a socket to
 * the encoder and on to other sockets without a copy. Offsets are absolute in `memory`. Allocate
 * them from `arena`. Block lengths are multiples of 16 bytes.
 *
 * Methods throw RangeError for an invalid profile, length or offset, which only a bug can cause.
 * All methods are synchronous.
 */
export class Codec {
  /** The whole memory. It never grows or moves: a Buffer over it stays valid. */
  readonly memory: Uint8Array;
  readonly arena: Arena;
  readonly #kernel: Kernel;
  readonly #addresses: Uint32Array;
  readonly #combinations = new CombinationCache();
  /** The combination whose tables are in memory now. Most calls use the same one again. */
  #loaded: Combination | null = null;

  constructor(kernel: Kernel, arena: Arena) {
    this.#kernel = kernel;
    this.memory = kernel.memory;
    this.arena = arena;
    this.#addresses = new Uint32Array(kernel.memory.buffer, 0, ARENA_OFFSET / 4);
  }

  /**
   * Computes m parity blocks from k data blocks. In both areas, block i starts at the given offset
   * + i · blockBytes. The two areas must not overlap.
   */
  encode(
    profile: ErasureProfile,
    dataOffset: number,
    parityOffset: number,
    blockBytes: number,
  ): void {
    const data = contiguous(profile.k, dataOffset, blockBytes);
    const parity = contiguous(profile.m, parityOffset, blockBytes);
    this.encodeBlocks(profile, [...data, ...parity], blockBytes);
  }

  /**
   * Like `encode`, for blocks at any position: `blocks[i]` is the offset of block i, first the k
   * data blocks, then the m parity blocks.
   */
  encodeBlocks(profile: ErasureProfile, blocks: readonly number[], blockBytes: number): void {
    this.#checkBlocks(profile, blocks, blockBytes);
    const { k, m } = profile;
    const combination = this.#combinations.get(profile, contiguous(k, 0, 1), contiguous(m, k, 1));
    this.#run(combination, blocks, blocks.slice(k), blockBytes);
  }

  /**
   * Computes the target blocks from the first k present blocks. A missing block is null in
   * `blocks`. Targets must be missing shards, data or parity, and there are at most m of them.
   */
  reconstruct(
    profile: ErasureProfile,
    blocks: readonly (number | null)[],
    targets: readonly ReconstructionTarget[],
    blockBytes: number,
  ): void {
    this.#checkBlocks(profile, blocks, blockBytes);
    if (targets.length === 0) return;
    const sources = firstPresent(blocks, profile.k);
    const ordered = [...targets].sort((a, b) => a.shardIndex - b.shardIndex);
    ordered.forEach(({ shardIndex, offset }, index) => {
      const isDouble = ordered[index - 1]?.shardIndex === shardIndex;
      if (blocks[shardIndex] !== null || isDouble) {
        throw new RangeError(`shard ${shardIndex} is not missing`);
      }
      this.#checkRange(offset, blockBytes);
    });
    const combination = this.#combinations.get(
      profile,
      sources,
      ordered.map(({ shardIndex }) => shardIndex),
    );
    const targetOffsets = ordered.map(({ offset }) => offset);
    this.#run(combination, blocks, targetOffsets, blockBytes);
  }

  /**
   * Fills the block at `targetOffset` with the sum of `coefficients[i]` times the block at
   * `sourceOffsets[i]`. The result is a partial sum of a shard, which other nodes complete. To add
   * partial sums, use coefficient 1. See `coefficientsOf`.
   */
  combine(
    coefficients: Uint8Array,
    sourceOffsets: readonly number[],
    targetOffset: number,
    blockBytes: number,
  ): void {
    const { length } = sourceOffsets;
    if (length === 0 || length > SHARDS_MAX || coefficients.length !== length) {
      throw new RangeError(`${coefficients.length} coefficients for ${length} blocks`);
    }
    checkLength(blockBytes);
    for (const offset of [...sourceOffsets, targetOffset]) this.#checkRange(offset, blockBytes);
    const combination = this.#combinations.ofCoefficients(coefficients);
    this.#run(combination, sourceOffsets, [targetOffset], blockBytes);
  }

  #run(
    combination: Combination,
    blocks: readonly (number | null)[],
    targets: readonly number[],
    blockBytes: number,
  ): void {
    if (this.#loaded !== combination) {
      this.memory.set(combination.tables, TABLES_OFFSET);
      this.#loaded = combination;
    }
    const { sources } = combination;
    sources.forEach((source, index) => {
      this.#addresses[SOURCES_OFFSET / 4 + index] = blocks[source] as number;
    });
    this.#addresses.set(targets, TARGETS_OFFSET / 4);
    this.#kernel.combine(
      TABLES_OFFSET,
      sources.length,
      targets.length,
      SOURCES_OFFSET,
      TARGETS_OFFSET,
      blockBytes,
    );
  }

  #checkBlocks(
    profile: ErasureProfile,
    blocks: readonly (number | null)[],
    blockBytes: number,
  ): void {
    checkProfile(profile);
    if (blocks.length !== profile.k + profile.m) {
      throw new RangeError(`${blocks.length} blocks for ${profile.k}+${profile.m}`);
    }
    checkLength(blockBytes);
    for (const offset of blocks) if (offset !== null) this.#checkRange(offset, blockBytes);
  }

  /** Checks a range, because the kernel does not: a wrong offset would overwrite another stripe. */
  #checkRange(offset: number, blockBytes: number): void {
    if (!(offset >= ARENA_OFFSET) || offset + blockBytes > this.memory.length) {
      throw new RangeError(`block at ${offset} is outside the arena`);
    }
  }
}

/** Creates a codec with `arenaBytes` (rounded up to 64 KiB) for blocks. */
export function createCodec(options: { readonly arenaBytes: number }): Codec {
  const arenaPages = Math.ceil(options.arenaBytes / WASM_PAGE_BYTES);
  const kernel = instantiateKernel(arenaPages + ARENA_OFFSET / WASM_PAGE_BYTES);
  return new Codec(kernel, new Arena(ARENA_OFFSET, arenaPages * WASM_PAGE_BYTES));
}

function checkLength(blockBytes: number): void {
  if (!(blockBytes > 0) || blockBytes % VECTOR_BYTES !== 0) {
    throw new RangeError(`block length ${blockBytes} is not a multiple of ${VECTOR_BYTES}`);
  }
}

function contiguous(count: number, offset: number, strideBytes: number): number[] {
  return Array.from({ length: count }, (_, index) => offset + index * strideBytes);
}

/**
 * Returns the first k present blocks. Data shards come first, so this needs the fewest
 * multiplications.
 */
function firstPresent(blocks: readonly (number | null)[], k: number): number[] {
  const present: number[] = [];
  for (let index = 0; index < blocks.length && present.length < k; index += 1) {
    if (blocks[index] !== null) present.push(index);
  }
  if (present.length < k) throw new RangeError(`${present.length} of ${k} blocks are present`);
  return present;
}
