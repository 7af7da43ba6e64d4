import type { Random } from '@azimuth/common';
import { nullIfMissing } from '@azimuth/common';

import type { Disk } from './disk';
import type { DiskSpace } from './disk-space';

export const RESERVATION_PATH = 'copy-room';
/**
 * Compaction normally preallocates the space for its copy in a placeholder file. It skips that when
 * the available space is at least this multiple of the bytes to copy.
 */
const AMPLE_SPACE_FACTOR = 32;
const STEP_BYTES = 1024 * 1024;

/**
 * Runs a compaction `copy` with `sizeBytes` of disk space reserved. Before each write, `copy` must
 * call `take`, which frees that many reserved bytes for it.
 *
 * When space is short, a placeholder file claims the space before the copy starts. Otherwise, disks
 * that share a file system could fill it with partial copies that none can finish or delete.
 *
 * @throws StoreError DISK_FULL, or ENOSPC, before `copy` begins
 */
export async function withSpaceReservation<T>(
  { disk, space, random }: { disk: Disk; space: DiskSpace; random: Random },
  sizeBytes: number,
  copy: (take: (bytes: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  if (AMPLE_SPACE_FACTOR * sizeBytes <= Math.max(0, space.spareBytes))
    return copy(() => Promise.resolve());
  await disk.unlink(RESERVATION_PATH).catch(nullIfMissing);
  const file = await disk.open(RESERVATION_PATH, 'create');
  try {
    // Fill with random bytes, because a file system may compress zeros.
    const chunk = random.bytes(Math.min(STEP_BYTES, sizeBytes));
    let [heldBytes, neededBytes] = [0, sizeBytes];
    while (heldBytes < sizeBytes) {
      const part = chunk.subarray(0, sizeBytes - heldBytes);
      await space.takeSpare(part.byteLength);
      await file.write([part], heldBytes);
      heldBytes += part.byteLength;
    }
    return await copy(async (bytes) => {
      neededBytes = Math.max(0, neededBytes - bytes);
      if (heldBytes <= neededBytes) return;
      heldBytes = neededBytes - (neededBytes % STEP_BYTES);
      await file.truncate(heldBytes);
    });
  } finally {
    await file.close().finally(() => disk.unlink(RESERVATION_PATH));
  }
}
