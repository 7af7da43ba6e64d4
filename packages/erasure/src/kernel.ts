import type { ErasureProfile } from './encoding-matrix';

/** Locates one shard's block in the memory of the erasure coding kernel. */
export interface ShardBlock {
  readonly shardIndex: number;
  readonly offset: number;
}

/**
 * An implementation of the erasure coding arithmetic. All give the same bytes, and leave argument
 * checks to `Codec`. The first 64 KiB of `memory` are reserved for the implementation.
 */
export interface Kernel {
  readonly memory: Uint8Array;
  /** Computes `targets` from any `profile.k` other shards. Both lists ascend by shard index. */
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
