/**
 * The framing of LevelDB's logs and of its manifest. Pure.
 *
 * @see https://github.com/google/leveldb/blob/1.20/doc/log_format.md
 */
import { crc32c } from '@node-rs/crc32';

/** Size of a log block. Records are split into fragments that never cross a block boundary. */
export const BLOCK_BYTES = 32_768;
/** A fragment begins with its checksum (4 bytes), its length (2) and its type (1). */
export const HEADER_BYTES = 7;
const CHECKSUM_MASK = 0xa282ead8;

/** True when the fragment from `at` to `end` matches its checksum. */
export function isIntactFragment(bytes: Buffer, at: number, end: number): boolean {
  const checksum = crc32c(bytes.subarray(at + HEADER_BYTES - 1, end));
  return (((checksum >>> 15) | (checksum << 17)) + CHECKSUM_MASK) >>> 0 === bytes.readUInt32LE(at);
}

/** True if `bytes`, which start at a block boundary, hold only complete, intact fragments. */
export function isIntactLog(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length;) {
    const restBytes = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (restBytes < HEADER_BYTES) {
      at += restBytes;
      continue;
    }
    if (at + HEADER_BYTES > bytes.length) return false;
    const end = at + HEADER_BYTES + bytes.readUInt16LE(at + 4);
    if (end > bytes.length || !isIntactFragment(bytes, at, end)) return false;
    at = end;
  }
  return true;
}
