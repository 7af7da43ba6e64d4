import type { ErasureProfile } from './encoding-matrix';

/** Locates one shard's block in the memory of the erasure coding kernel. */
export interface ShardBlock {
  readonly shardIndex: number;
  readonly offset: number;
}

/**
 * The arithmetic of a `Codec`, which has checked all arguments. Every kernel computes the same
 * bytes. The first 64 KiB of the memory are the kernel's own.
 */
export interface Kernel {
  readonly memory: Uint8Array;
  /** Computes the target shards from k others. Both lists ascend by shard index. */
  computeShards(
    profile: ErasureProfile,
    sources: readonly ShardBlock[],
    targets: readonly ShardBlock[],
    blockBytes: number,
  ): void;
  /** Computes a linear combination of blocks; see `Codec.combine`. */
  combine(
    coefficients: Uint8Array,
    sourceOffsets: readonly number[],
    targetOffset: number,
    blockBytes: number,
  ): void;
}
