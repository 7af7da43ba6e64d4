import { VECTOR_BYTES } from './codec';
import type { Codec } from './codec';
import type { ErasureProfile } from './encoding-matrix';

/** Bytes of each shard that are copied into the codec's memory at a time. */
const CHUNK_BYTES = 65_536;

/**
 * Computes the parity of `data` (k arrays of equal length) in new arrays. `data` need not be in the
 * codec's own memory: it is copied there in chunks.
 *
 * @throws RangeError for unequal lengths, or if under (k + m) · 64 KiB of that memory is free.
 */
export function encodeShards(
  codec: Codec,
  profile: ErasureProfile,
  data: readonly Uint8Array[],
): Uint8Array[] {
  const missing = Array.from({ length: profile.m }, (_, index) => profile.k + index);
  return reconstructShards(codec, profile, [...data, ...missing.map(() => null)], missing);
}

/**
 * Computes the shards in `targets` from the first k present shards, in new arrays. The targets must
 * be null in `shards`.
 *
 * @throws RangeError as `encodeShards`, and when fewer than k shards are present.
 */
export function reconstructShards(
  codec: Codec,
  profile: ErasureProfile,
  shards: readonly (Uint8Array | null)[],
  targets: readonly number[],
): Uint8Array[] {
  const sizeBytes = shards.find((shard) => shard !== null)?.length ?? 0;
  if (shards.some((shard) => shard !== null && shard.length !== sizeBytes)) {
    throw new RangeError('shards differ in length');
  }
  const rebuilt = targets.map(() => new Uint8Array(sizeBytes));
  const chunkBytes = Math.min(CHUNK_BYTES, roundUpToVector(sizeBytes));
  if (chunkBytes === 0) return rebuilt;
  const base = codec.arena.allocate(chunkBytes * shards.length);
  if (base === null) throw new RangeError('the arena is full');
  try {
    const blocks = shards.map((shard, index) =>
      shard === null ? null : base + index * chunkBytes,
    );
    const destinations = targets.map((shardIndex) => ({
      shardIndex,
      offset: base + shardIndex * chunkBytes,
    }));
    for (let from = 0; from < sizeBytes; from += chunkBytes) {
      const lengthBytes = Math.min(chunkBytes, sizeBytes - from);
      blocks.forEach((offset, index) => {
        if (offset === null) return;
        const chunk = shards[index]?.subarray(from, from + lengthBytes) as Uint8Array;
        codec.memory.set(chunk, offset);
      });
      codec.reconstruct(profile, blocks, destinations, roundUpToVector(lengthBytes));
      destinations.forEach(({ offset }, index) => {
        rebuilt[index]?.set(codec.memory.subarray(offset, offset + lengthBytes), from);
      });
    }
  } finally {
    codec.arena.free(base);
  }
  return rebuilt;
}

/** Rounds a size up to a block length that the codec accepts. */
export function roundUpToVector(sizeBytes: number): number {
  return Math.ceil(sizeBytes / VECTOR_BYTES) * VECTOR_BYTES;
}
