import type { Profile } from './cluster-map';

/** Alignment of a tail block's size, so that SIMD kernels never read past its end. */
const BLOCK_ALIGNMENT_BYTES = 16;

/**
 * The division of a blob of `sizeBytes` into stripes. It has `fullStripes` stripes of k ×
 * `blockBytes`. If bytes are left, one tail stripe of k × `tailBlockBytes` follows, which is filled
 * up with zeros. All shards have the same size. Block j of shard i starts at byte j × blockBytes of
 * the shard.
 */
export interface StripeLayout {
  readonly profile: Profile;
  readonly sizeBytes: number;
  readonly blockBytes: number;
  readonly fullStripes: number;
  /** Block size of the final, partial stripe; 0 when the blob ends with a full stripe. */
  readonly tailBlockBytes: number;
  readonly shardSizeBytes: number;
}

/** Computes the layout from size, profile and block size alone, so it is never stored. */
export function stripeLayout(
  sizeBytes: number,
  profile: Profile,
  blockBytes: number,
): StripeLayout {
  const stripeBytes = profile.k * blockBytes;
  const fullStripes = Math.floor(sizeBytes / stripeBytes);
  const tailBytes = sizeBytes - fullStripes * stripeBytes;
  const tailBlockBytes =
    tailBytes === 0
      ? 0
      : Math.ceil(Math.ceil(tailBytes / profile.k) / BLOCK_ALIGNMENT_BYTES) * BLOCK_ALIGNMENT_BYTES;
  return {
    profile,
    sizeBytes,
    blockBytes,
    fullStripes,
    tailBlockBytes,
    shardSizeBytes: fullStripes * blockBytes + tailBlockBytes,
  };
}
