import type { ShardAttributes } from '@azimuth/cluster-client';

import { BUFFER_STEP_BYTES } from './buffer-pool';
import type { BufferPool } from './buffer-pool';
import type { UploadTarget } from './wire-shard';

/** Buffers a small shard in memory, and then stores it in one write. */
export function memoryTarget(
  sizeBytes: number,
  pool: BufferPool,
  release: () => void,
  store: (bytes: Buffer, table: Buffer, shorter?: ShardAttributes) => Promise<unknown>,
): UploadTarget {
  const isPooled = sizeBytes >= BUFFER_STEP_BYTES / 2;
  const buffer = isPooled ? pool.take(sizeBytes) : Buffer.allocUnsafe(sizeBytes);
  const bytes = buffer.subarray(0, sizeBytes);
  let filledBytes = 0;
  return {
    writeBuffer: () => bytes.subarray(filledBytes),
    fill: (count) => {
      filledBytes += count;
      return undefined;
    },
    commit: async (table, shorter) => {
      await store(bytes.subarray(0, filledBytes), table, shorter);
      // Recycle the buffer only on commit: a discarded upload's socket may still write into it.
      if (isPooled) pool.give(buffer);
      release();
    },
    discard: () => {
      release();
      return Promise.resolve();
    },
  };
}
