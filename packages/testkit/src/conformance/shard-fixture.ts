import { PageChecksums } from '@azimuth/cluster-client';
import type { ShardAttributes } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { SegmentStore, ShardId, ShardUpload } from '@azimuth/storage-node';

export interface ShardFixture {
  readonly id: ShardId;
  readonly attributes: ShardAttributes;
  readonly bytes: Buffer;
}

/** Makes a shard of a blob with k = 1, so that shard and blob have the same size. */
export function makeShard(
  random: Random,
  options: { readonly sizeBytes: number; readonly pgId?: number; readonly shardIndex?: number },
): ShardFixture {
  const { sizeBytes, pgId = 7, shardIndex = 0 } = options;
  const bytes = Buffer.alloc(sizeBytes, random.bytes(Math.min(sizeBytes, 1021)));
  bytes.writeUInt8(sizeBytes % 251, sizeBytes - 1);
  return {
    id: { blobId: random.bytes(16).toString('hex'), shardIndex },
    attributes: {
      pgId,
      profile: { k: 1, m: 2 },
      blobSizeBytes: sizeBytes,
      blockBytes: 65536,
      shardSizeBytes: sizeBytes,
    },
    bytes,
  };
}

/** Returns the wire form of a shard: its bytes and their page checksums. */
export function wireOf(bytes: Buffer): Buffer {
  const checksums = new PageChecksums(bytes.byteLength);
  checksums.update(bytes);
  return Buffer.concat([bytes, checksums.table()]);
}

/** Puts a shard in chunks of `chunkBytes`, with back-pressure. */
export async function putShard(
  store: SegmentStore,
  shard: ShardFixture,
  wire = wireOf(shard.bytes),
  chunkBytes = 64 * 1024,
): Promise<void> {
  const upload = await store.beginPut(shard.id, shard.attributes);
  try {
    for (let at = 0; at < wire.byteLength; at += chunkBytes) {
      await copyIntoUpload(upload, wire.subarray(at, at + chunkBytes));
    }
  } catch (error) {
    await upload.abort();
    throw error;
  }
  await upload.finish();
}

/**
 * Copies bytes into an upload, with back-pressure.
 *
 * @throws StoreError SHARD_SIZE_MISMATCH if there are more bytes than the shard has, and errors of
 *   `fill`.
 */
export async function copyIntoUpload(upload: ShardUpload, bytes: Uint8Array): Promise<void> {
  let from = 0;
  while (from < bytes.byteLength) {
    const buffer = upload.writeBuffer();
    if (buffer.byteLength === 0) throw new StoreError('SHARD_SIZE_MISMATCH');
    const to = Math.min(bytes.byteLength, from + buffer.byteLength);
    buffer.set(bytes.subarray(from, to));
    await upload.fill(to - from);
    from = to;
  }
}

/** Reads a range and verifies it against the checksums that the reader returns. */
export async function readShard(
  store: SegmentStore,
  id: ShardId,
  offsetBytes = 0,
  lengthBytes = 2 ** 40,
): Promise<Buffer> {
  const reader = await store.openRead(id, { offsetBytes, lengthBytes });
  try {
    const pieces: Buffer[] = [];
    for (let piece = await reader.next(); piece !== null; piece = await reader.next()) {
      pieces.push(Buffer.from(piece));
    }
    const bytes = Buffer.concat(pieces);
    const expected = wireOf(bytes).subarray(bytes.byteLength);
    if (bytes.byteLength !== reader.lengthBytes || !expected.equals(reader.table)) {
      throw new Error('reader handed out bytes that do not match its checksums');
    }
    return bytes;
  } finally {
    reader.close();
  }
}
