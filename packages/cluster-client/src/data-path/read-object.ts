import { assert, hasCode, StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { stripeLayout } from '@azimuth/placement';
import type { PlacementGroup, StripeLayout } from '@azimuth/placement';
import type { BlobRef, VersionBody } from '@azimuth/records';
import type { ByteRange } from '@azimuth/s3-protocol';

import { freeBuffer } from '../adapters/free-buffer';
import { PAGE_BYTES } from '../storage/storage-client';
import { decompressingReader } from './compressed-blob';
import type { StoredRange } from './data-path';
import type { DataPathContext } from './data-path-context';
import { StripeReader } from './stripe-reader';
import type { ShardWindow } from './stripe-reader';

/** Number of stripes in one request to each shard. Fewer while memory is scarce. */
const WINDOW_STRIPES_MAX = 4;

/** Maximum bytes fetched at a time by a read that got no memory for read-ahead buffers. */
const STEP_BYTES = 256 * 1024;
/** Bytes delivered at a time without read-ahead memory. Small, as ciphers and TLS copy them. */
const PIECE_BYTES = 64 * 1024;

const NO_BYTES = new Uint8Array(0);

interface ReadRequest {
  /** The placement group to read from. Default: the blob's group in the current cluster map. */
  readonly group?: PlacementGroup;
  readonly range: StoredRange;
  readonly signal: AbortSignal;
  readonly sender: string | undefined;
}

/**
 * Pushes a range of a body into a sink: its blobs in order, with read-ahead, and then its inline
 * bytes, which may be the small last part of a multipart upload.
 */
export async function readObject(
  context: DataPathContext,
  body: VersionBody,
  request: ReadRequest,
  sink: ByteSink,
): Promise<void> {
  const { range } = request;
  assert(range.from >= 0 && range.from <= range.to, 'invalid range');
  if (body.streams !== undefined) throw new StoreError('DECRYPTION_FAILED', { reason: 'no key' });
  let blobStart = 0;
  for (const blob of body.blobs) {
    const from = Math.max(range.from, blobStart) - blobStart;
    const sizeBytes = blob.plainBytes ?? blob.sizeBytes;
    const to = Math.min(range.to, blobStart + sizeBytes) - blobStart;
    if (from < to)
      await readPart(context, blob, { ...request, range: { ...range, from, to } }, sink);
    blobStart += sizeBytes;
  }
  const inline = body.inline ?? NO_BYTES;
  assert(range.to <= blobStart + inline.length, 'range beyond the body');
  const [from, to] = [Math.max(range.from, blobStart) - blobStart, range.to - blobStart];
  if (from < to) await sink(inline.subarray(from, to));
}

function readPart(
  context: DataPathContext,
  blob: BlobRef,
  request: ReadRequest,
  sink: ByteSink,
): Promise<void> {
  if (blob.plainBytes === undefined) return readBlob(context, blob, request, sink);
  const read = decompressingReader(
    (range, into) => readBlob(context, blob, { ...request, range }, into),
    blob.plainBytes,
  );
  return read(request.range, sink);
}

interface OpenWindow {
  readonly reader: StripeReader;
  readonly isRead: Promise<void>;
  /** The byte range of the blob that `reader` fetches. */
  readonly range: ByteRange;
  /** True if `reader` has a read-ahead buffer, the only kind that may wait for a slow client. */
  readonly isReadAhead: boolean;
}

/**
 * Streams a range of a blob's stored bytes to `sink`. It reads ahead without copying while memory
 * allows. Otherwise it reads one small piece at a time, so that a slow client holds little memory.
 */
export async function readBlob(
  context: DataPathContext,
  blob: BlobRef,
  request: ReadRequest,
  sink: ByteSink,
): Promise<void> {
  const { signal, sender } = request;
  const { to, isUnchecked } = request.range;
  const layout = stripeLayout(blob.sizeBytes, blob.profile, blob.blockBytes);
  const tryReadAhead = (from: number): OpenWindow | null => {
    const count = context.memory.isReadAheadTight ? 1 : WINDOW_STRIPES_MAX;
    const range = { from, to: Math.min(to, windowEnd(layout, from, count)) };
    const window = shardWindow(blob, layout, range, request);
    const reader = StripeReader.tryReadAhead(context, window, signal, sender);
    return reader && { reader, isRead: reader.read(), range, isReadAhead: true };
  };
  const readStep = (from: number): OpenWindow => {
    const range = { from, to: stepEnd(request.range, from) };
    const window = shardWindow(blob, layout, range, request);
    const reader = new StripeReader(context, window, signal, sender);
    return { reader, isRead: reader.read(), range, isReadAhead: false };
  };
  let current: OpenWindow | null = null;
  let next: OpenWindow | null = null;
  context.memory.reads.add(sender, 1);
  try {
    for (let { from } = request.range; from < to; from = current.range.to) {
      current = next ?? tryReadAhead(from) ?? readStep(from);
      await current.isRead;
      next = current.isReadAhead && current.range.to < to ? tryReadAhead(current.range.to) : null;
      await (current.isReadAhead ? pushInPlace : pushCopy)(layout, current, sink);
      if (signal.aborted) throw new StoreError('CANCELLED');
      current.reader.release();
    }
  } catch (error) {
    // This read skipped the page checksums, so a corrupt shard shows only as a decryption failure.
    // Find and report that shard now, because the caller's retry may read other shards.
    if (isUnchecked === true && hasCode(error, 'DECRYPTION_FAILED'))
      await current?.reader.findCorruption();
    throw error;
  } finally {
    context.memory.reads.add(sender, -1);
    current?.reader.release();
    next?.reader.release();
  }
}

/** Returns the end offset of the next small piece of `range` to read, starting at `from`. */
function stepEnd(range: StoredRange, from: number): number {
  const { chunkBytes = Infinity } = range;
  const chunkEnd = from - ((from - range.from) % chunkBytes) + chunkBytes;
  return Math.min(range.to, chunkEnd, from - (from % STEP_BYTES) + STEP_BYTES);
}

/** Returns the end offset in the blob of a window of `count` stripes that starts at `from`. */
function windowEnd(layout: StripeLayout, from: number, count: number): number {
  const stripeBytes = layout.profile.k * layout.blockBytes;
  const endStripe = Math.floor(from / stripeBytes) + count;
  // If only a tiny last stripe would remain, include it in this read. That is common, because
  // encryption tags push a round body size just past a stripe boundary.
  const isTailNext = endStripe === layout.fullStripes && layout.tailBlockBytes < PAGE_BYTES;
  return (endStripe + Number(isTailNext)) * stripeBytes;
}

async function pushInPlace(
  layout: StripeLayout,
  { reader, range }: OpenWindow,
  sink: ByteSink,
): Promise<void> {
  for (const { shard, from, to } of blockParts(layout, range)) {
    const wait = sink(reader.bytes(shard, from, to));
    if (wait !== undefined) await wait;
  }
}

/** Writes a copy of the fetched bytes to `sink`, so that a slow client pins no read buffer (B3). */
async function pushCopy(
  layout: StripeLayout,
  { reader, range }: OpenWindow,
  sink: ByteSink,
): Promise<void> {
  const pieces: Buffer[] = [];
  for (const { shard, from, to } of blockParts(layout, range)) {
    for (let at = from; at < to; at += PIECE_BYTES)
      pieces.push(Buffer.from(reader.bytes(shard, at, Math.min(to, at + PIECE_BYTES))));
  }
  reader.release();
  for (const piece of pieces) {
    await sink(piece, false);
    freeBuffer(piece);
  }
}

/** A range of one data shard. */
interface BlockPart extends ByteRange {
  readonly shard: number;
}

/** The parts of the data blocks that make up `range` of the blob, in order. */
function blockParts(layout: StripeLayout, range: ByteRange): BlockPart[] {
  const { k } = layout.profile;
  const stripeBytes = k * layout.blockBytes;
  const parts: BlockPart[] = [];
  for (
    let stripe = Math.floor(range.from / stripeBytes);
    stripe * stripeBytes < range.to;
    stripe += 1
  ) {
    for (let shard = 0; shard < k; shard += 1) {
      const part = blockPart(layout, { stripe, shard }, range);
      if (part !== null) parts.push(part);
    }
  }
  return parts;
}

/** The bytes of blob `range` that one shard holds in one stripe, as shard offsets; else null. */
function blockPart(
  layout: StripeLayout,
  block: { readonly stripe: number; readonly shard: number },
  range: ByteRange,
): BlockPart | null {
  const { profile, blockBytes, fullStripes, tailBlockBytes, sizeBytes } = layout;
  const lengthBytes = block.stripe < fullStripes ? blockBytes : tailBlockBytes;
  const blobStart = block.stripe * profile.k * blockBytes + block.shard * lengthBytes;
  const from = Math.max(range.from, blobStart);
  const to = Math.min(range.to, blobStart + lengthBytes, sizeBytes);
  if (from >= to) return null;
  const shardStart = block.stripe * blockBytes - blobStart;
  return { shard: block.shard, from: shardStart + from, to: shardStart + to };
}

/** The smallest page-aligned part of the shards that contains `range` of the blob. */
function shardWindow(
  blob: BlobRef,
  layout: StripeLayout,
  range: ByteRange,
  request: ReadRequest,
): ShardWindow {
  const parts = blockParts(layout, range);
  assert(parts.length > 0, 'window without bytes');
  const from = Math.min(...parts.map((part) => part.from));
  const to = Math.max(...parts.map((part) => part.to));
  return {
    blob,
    group: request.group,
    fromBytes: Math.floor(from / PAGE_BYTES) * PAGE_BYTES,
    toBytes: Math.min(layout.shardSizeBytes, Math.ceil(to / PAGE_BYTES) * PAGE_BYTES),
    wanted: new Set(parts.map(({ shard }) => shard)),
    isUnchecked: request.range.isUnchecked,
  };
}
