import type { ShardAttributes } from '@azimuth/clients';

import type { BufferPool } from './buffer-pool';
import { READ_PIECE_BYTES } from './segment-shard-reader';
import type { UploadTarget } from './wire-shard';

/** A smaller upload would waste most of a pooled buffer, and its own buffer costs little. */
const POOLED_BYTES_MIN = READ_PIECE_BYTES / 4;

/** Collects a small shard in memory, and then stores it whole. */
export function memoryTarget(
  sizeBytes: number,
  pool: BufferPool,
  release: () => void,
  store: (bytes: Buffer, table: Buffer, shorter?: ShardAttributes) => Promise<unknown>,
): UploadTarget {
  const isPooled = sizeBytes >= POOLED_BYTES_MIN && sizeBytes <= READ_PIECE_BYTES;
  const buffer = isPooled ? pool.take() : Buffer.allocUnsafe(sizeBytes);
  const bytes = buffer.subarray(0, sizeBytes);
  let filledBytes = 0;
  return {
    room: () => bytes.subarray(filledBytes),
    fill: (count) => {
      filledBytes += count;
      return undefined;
    },
    commit: async (table, shorter) => {
      await store(bytes.subarray(0, filledBytes), table, shorter);
      // Only here: the socket of a discarded upload may still write into the buffer.
      if (isPooled) pool.give(buffer);
      release();
    },
    discard: () => {
      release();
      return Promise.resolve();
    },
  };
}
