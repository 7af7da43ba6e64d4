import type { Random } from '@azimuth/common';
import { nullIfMissing } from '@azimuth/common';

import type { Disk } from './disk';
import type { DiskSpace } from './disk-space';

export const COPY_ROOM_PATH = 'copy-room';
/** With room for this many such copies, a copy needs no file. */
const ROOMY_COPIES = 32;
const STEP_BYTES = 1024 * 1024;

/**
 * Runs `copy` with room for `sizeBytes`. It must call `take` before each write.
 *
 * Disks that share a file system would otherwise each begin a copy, and none would have room to
 * finish. So when room is short, a file holds it first. A disk that does not get all of it gives
 * its part back, which it could not do with half a copy.
 *
 * @throws StoreError DISK_FULL, or ENOSPC, before `copy` begins
 */
export async function withCopyRoom<T>(
  { disk, space, random }: { disk: Disk; space: DiskSpace; random: Random },
  sizeBytes: number,
  copy: (take: (bytes: number) => Promise<void>) => Promise<T>,
): Promise<T> {
  if (ROOMY_COPIES * sizeBytes <= Math.max(0, space.spareBytes))
    return copy(() => Promise.resolve());
  await disk.unlink(COPY_ROOM_PATH).catch(nullIfMissing);
  const file = await disk.open(COPY_ROOM_PATH, 'create');
  try {
    // Random, because a file system may compress.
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
    await file.close().finally(() => disk.unlink(COPY_ROOM_PATH));
  }
}
