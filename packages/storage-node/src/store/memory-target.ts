import type { ShardAttributes } from '@azimuth/cluster-client';

import { BUFFER_STEP_BYTES } from './buffer-pool';
import type { BufferPool } from './buffer-pool';
import type { UploadTarget } from './wire-shard';

/** Collects a small shard in memory, and then stores it whole. */
export function memoryTarget(
  sizeBytes: number,
  pool: BufferPool,
  release: () => void,
  store: (bytes: Buffer, table: Buffer, shorter?: ShardAttributes) => Promise<unknown>,
): UploadTarget {
  // A smaller upload would waste most of a pooled buffer, and its own buffer costs little.
  const isPooled = sizeBytes >= BUFFER_STEP_BYTES / 2;
  const buffer = isPooled ? pool.take(sizeBytes) : Buffer.allocUnsafe(sizeBytes);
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
