/**
 * The format of a compressed blob: a table with the size of each frame (u32, big-endian), then the
 * frames. A frame is one gzip member (RFC 1952) of `FRAME_BYTES` of the object; the last may have
 * fewer. A read of a range therefore needs only the table and the frames in that range.
 */

import { gunzip, gzip, StoreError } from '@azimuth/common';
import type { ByteSink, ByteSource } from '@azimuth/common';
import type { ByteRange } from '@azimuth/s3-protocol';

const FRAME_BYTES = 1024 * 1024;
const ENTRY_BYTES = 4;
/** Largest compressed-to-original size ratio that is worth decompressing on every read. */
const RATIO_MAX = 0.9;
/** A blob is stored uncompressed if this many frames at its start compress poorly. */
const TRIAL_FRAMES = 4;
/** How many compressed frames of a blob are cached between measuring its size and writing it. */
const KEPT_FRAMES = 4;

/** Pushes bytes `[from, to)` of a blob or stream into a sink. */
export type RangeReader = (range: ByteRange, sink: ByteSink) => Promise<void>;

/**
 * Returns a compressed stream of the input; null if compression saves too little. The input is read
 * twice: now to learn the compressed size, and again when the stream is consumed.
 */
export async function compressedSource(
  read: RangeReader,
  plainBytes: number,
): Promise<(ByteSource & { readonly sizeBytes: number }) | null> {
  const count = Math.ceil(plainBytes / FRAME_BYTES);
  const frameOf = async (index: number): Promise<Buffer> =>
    gzip(await collect(read, index * FRAME_BYTES, plainBytesOf(index, plainBytes)));
  const table = Buffer.alloc(count * ENTRY_BYTES);
  const kept: Buffer[] = [];
  let sizeBytes = table.length;
  for (let index = 0; index < count; index += 1) {
    if (index === TRIAL_FRAMES && sizeBytes > RATIO_MAX * index * FRAME_BYTES) return null;
    const frame = await frameOf(index);
    table.writeUInt32BE(frame.length, index * ENTRY_BYTES);
    sizeBytes += frame.length;
    if (index < KEPT_FRAMES) kept.push(frame);
  }
  if (sizeBytes > RATIO_MAX * plainBytes) return null;
  return {
    sizeBytes,
    async readInto(sink) {
      await sink(table);
      for (let index = 0; index < count; index += 1)
        await sink(kept[index] ?? (await frameOf(index)));
    },
  };
}

/**
 * Returns a reader of the object's bytes, given a reader of the compressed blob. It rejects with
 * SHARD_CORRUPT when a gzip frame fails its CRC-32 or decompresses to the wrong size.
 */
export function decompressingReader(read: RangeReader, plainBytes: number): RangeReader {
  return async ({ from, to }, sink) => {
    const table = await collect(read, 0, Math.ceil(plainBytes / FRAME_BYTES) * ENTRY_BYTES);
    let offset = table.length;
    for (let index = 0; index * FRAME_BYTES < to; index += 1) {
      const start = index * FRAME_BYTES;
      const sizeBytes = table.readUInt32BE(index * ENTRY_BYTES);
      if (start + FRAME_BYTES > from) {
        const frame = await collect(read, offset, sizeBytes);
        const plain = await gunzip(frame, { maxOutputLength: FRAME_BYTES }).catch(() => null);
        if (plain?.length !== plainBytesOf(index, plainBytes))
          throw new StoreError('SHARD_CORRUPT', { frame: index });
        await sink(plain.subarray(Math.max(0, from - start), to - start));
      }
      offset += sizeBytes;
    }
  };
}

function plainBytesOf(frame: number, plainBytes: number): number {
  return Math.min(FRAME_BYTES, plainBytes - frame * FRAME_BYTES);
}

async function collect(read: RangeReader, from: number, sizeBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await read({ from, to: from + sizeBytes }, (chunk) => void chunks.push(Buffer.from(chunk)));
  return Buffer.concat(chunks);
}
