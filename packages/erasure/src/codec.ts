import { Arena } from './arena';
import { checkProfile, SHARDS_MAX } from './encoding-matrix';
import type { ErasureProfile } from './encoding-matrix';
import type { Kernel, ShardBlock } from './kernel';
import { PortableKernel } from './portable-kernel';
import { SimdKernel } from './simd-kernel';
import { HAS_SIMD, WASM_PAGE_BYTES } from './wasm';

/** Every block length is a multiple of this size, which is one SIMD vector. */
export const VECTOR_BYTES = 16;

/** A shard to compute, and the offset in the codec's memory at which to write its block. */
export type ReconstructionTarget = ShardBlock;

/** Start of the arena in the codec's memory. The first page belongs to the coding kernel. */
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
  /** The memory that holds all blocks. It never grows or moves, so views of it stay valid. */
  readonly memory: Uint8Array;
  readonly arena: Arena;
  readonly #kernel: Kernel;

  constructor(kernel: Kernel, arena: Arena) {
    this.#kernel = kernel;
    this.memory = kernel.memory;
    this.arena = arena;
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
    const shards = blocks.map((offset, shardIndex) => ({ shardIndex, offset }));
    const { k } = profile;
    this.#kernel.computeShards(profile, shards.slice(0, k), shards.slice(k), blockBytes);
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
    this.#kernel.computeShards(profile, sources, ordered, blockBytes);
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
    this.#kernel.combine(coefficients, sourceOffsets, targetOffset, blockBytes);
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

  /** Checks a block's bounds. The WASM code does not, and would overwrite other data. */
  #checkRange(offset: number, blockBytes: number): void {
    if (!(offset >= ARENA_OFFSET) || offset + blockBytes > this.memory.length) {
      throw new RangeError(`block at ${offset} is outside the arena`);
    }
  }
}

/**
 * Creates an erasure codec with `arenaBytes` of memory (rounded up to 64 KiB) for data and parity
 * blocks. By default it uses SIMD instructions where the processor supports them.
 */
export function createCodec(options: {
  readonly arenaBytes: number;
  readonly usesSimd?: boolean;
}): Codec {
  const arenaPages = Math.ceil(options.arenaBytes / WASM_PAGE_BYTES);
  const pages = arenaPages + ARENA_OFFSET / WASM_PAGE_BYTES;
  const kernel = (options.usesSimd ?? HAS_SIMD) ? new SimdKernel(pages) : new PortableKernel(pages);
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

/** Returns the first k present blocks. Data shards come first, which minimises decoding. */
function firstPresent(blocks: readonly (number | null)[], k: number): ShardBlock[] {
  const present: ShardBlock[] = [];
  for (let index = 0; index < blocks.length && present.length < k; index += 1) {
    const offset = blocks[index];
    if (typeof offset === 'number') present.push({ shardIndex: index, offset });
  }
  if (present.length < k) throw new RangeError(`${present.length} of ${k} blocks are present`);
  return present;
}
