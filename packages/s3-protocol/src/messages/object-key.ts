import { Buffer } from 'node:buffer';

import { S3Error } from './s3-error';

export const KEY_BYTES_MAX = 1024;

/** Checks the length of a key. @throws S3Error KeyTooLongError (G-13). */
export function checkKeyLength(key: string): void {
  // A UTF-16 unit has at most 3 bytes in UTF-8, so short keys need no exact count.
  if (key.length * 3 <= KEY_BYTES_MAX) return;
  const sizeBytes = Buffer.byteLength(key);
  if (sizeBytes > KEY_BYTES_MAX) {
    throw new S3Error('KeyTooLongError', { Size: sizeBytes, MaxSizeAllowed: KEY_BYTES_MAX });
  }
}
