import { decodeRecord, decodeSegmentHeader, SEGMENT_HEADER_BYTES } from './wal-segment';
import type { WalSegment } from './wal-segment';

const PIECE_BYTES = 512 * 1024;

/**
 * Checks a WAL segment up to its current end: magic, checksums and hash chain. Returns true early
 * once `isInUse` returns false, which means that the segment was deleted during the check.
 */
export async function isSegmentIntact(
  segment: WalSegment,
  isInUse: () => boolean,
  throttle: (bytes: number) => Promise<void>,
): Promise<boolean> {
  const { file, number, endOffset } = segment;
  if (!isInUse()) return true;
  let chain = decodeSegmentHeader(file.read(0, SEGMENT_HEADER_BYTES), number);
  let offset = SEGMENT_HEADER_BYTES;
  while (offset < endOffset) {
    if (!isInUse()) return true;
    if (chain === null) return false;
    const leftBytes = endOffset - offset;
    // The first read may be too short for one record, so retry with the rest of the segment.
    const found =
      followChain(file.read(offset, Math.min(PIECE_BYTES, leftBytes)), chain) ??
      followChain(file.read(offset, leftBytes), chain);
    if (found === null) return false;
    chain = found.chain;
    offset += found.sizeBytes;
    await throttle(found.sizeBytes);
  }
  return chain !== null;
}

/** Follows the CRC chain over the complete records in `bytes`. Null if the first one breaks it. */
function followChain(
  bytes: Buffer,
  previousCrc: number,
): { readonly chain: number; readonly sizeBytes: number } | null {
  let chain = previousCrc;
  let sizeBytes = 0;
  for (;;) {
    const record = decodeRecord(bytes, sizeBytes);
    if (record === null || record.previousCrc !== chain) break;
    chain = record.crc;
    sizeBytes += record.sizeBytes;
  }
  return sizeBytes === 0 ? null : { chain, sizeBytes };
}
