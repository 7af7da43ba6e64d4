import { nullIfMissing } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import { readWhole } from './disk';
import type { Disk } from './disk';

const SEALED_BYTES_MAX = 4096;

/**
 * Replaces a small file atomically and durably. Without the draft file and the syncs, ext4 and XFS
 * may leave an empty file, or no file, after a power cut. Do not call it concurrently for the same
 * path.
 */
export async function replaceFile(disk: Disk, path: string, bytes: Buffer): Promise<void> {
  const draftPath = draftOf(path);
  await disk.unlink(draftPath).catch(nullIfMissing);
  const file = await disk.open(draftPath, 'create');
  try {
    await file.write([bytes], 0);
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

/** Encodes the fields and their checksum as one line of JSON. */
export function encodeSealed(fields: Readonly<Record<string, unknown>>): Buffer {
  return Buffer.from(`${JSON.stringify({ ...fields, checksum: checksumOf(fields) })}\n`);
}

/**
 * Reads the fields of a file written with `encodeSealed`. Returns null if the file is missing or
 * damaged.
 */
export async function readSealed(
  disk: Disk,
  path: string,
): Promise<Readonly<Partial<Record<string, unknown>>> | null> {
  const bytes = await readWhole(disk, path, SEALED_BYTES_MAX).catch(nullIfMissing);
  if (bytes === null) return null;
  try {
    const parsed = JSON.parse(bytes.toString('utf8')) as Partial<Record<string, unknown>>;
    const { checksum, ...fields } = parsed;
    return checksum === checksumOf(fields) ? fields : null;
  } catch {
    return null;
  }
}

export function checksumOf(fields: Readonly<Record<string, unknown>>): string {
  return crc32c(JSON.stringify(fields)).toString(16).padStart(8, '0');
}
