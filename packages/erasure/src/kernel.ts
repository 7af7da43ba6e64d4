import type { ErasureProfile } from './encoding-matrix';

/** Locates one shard's block in the memory of the erasure coding kernel. */
export interface ShardBlock {
  readonly shardIndex: number;
  readonly offset: number;
}

/**
 * An implementation of the erasure coding arithmetic. All implementations give the same bytes, and
 * leave argument checks to `Codec`. Callers must not use the first 64 KiB of `memory`.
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
