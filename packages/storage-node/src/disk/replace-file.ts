import { nullIfMissing } from '@azimuth/common';

import type { Disk } from './disk';

/**
 * Replaces a small file atomically and durably. Without the temporary file and the syncs, ext4 and
 * XFS may leave an empty file, or none, after a power cut. Calls for one path must not overlap.
 */
export async function replaceFile(disk: Disk, path: string, text: string): Promise<void> {
  const draftPath = draftOf(path);
  await disk.unlink(draftPath).catch(nullIfMissing);
  const file = await disk.open(draftPath, 'create');
  try {
    await file.write([Buffer.from(text)], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(draftPath, path);
  await disk.syncDirectory('');
}

/** The temporary name that `replaceFile` writes to. A crash may leave such a file behind. */
export function draftOf(path: string): string {
  return `${path}.draft`;
}
