import { PAGE_BYTES } from '@azimuth/clients';
import { assert, hasCode, StoreError } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { stripeLayout } from '@azimuth/placement';
import type { PlacementGroup, StripeLayout } from '@azimuth/placement';
import type { BlobRef, VersionBody } from '@azimuth/records';

import { decompressingReader } from './compressed-blob';
import type { ByteRange, StoredRange } from './data-path';
import type { DataPathContext } from './data-path-context';
import { StripeReader } from './stripe-reader';
import type { ShardWindow } from './stripe-reader';

/** Number of stripes in one request to each shard. Fewer while memory is scarce. */
const WINDOW_STRIPES_MAX = 4;

const NO_BYTES = new Uint8Array(0);

interface ReadRequest {
  /** See `ShardWindow`. */
  readonly group?: PlacementGroup;
  readonly range: StoredRange;
  readonly signal: AbortSignal;
  readonly sender: string | undefined;
}

/**
 * Reads the blobs of a body in order. The next window is read while the current one is pushed. The
 * bytes that are stored inline come last; they may be a small last part of the body.
 */
export async function readObject(
  context: DataPathContext,
  body: VersionBody,
  request: ReadRequest,
  sink: ByteSink,
): Promise<void> {
  const { range } = request;
  const { isUnchecked } = range;
  assert(range.from >= 0 && range.from <= range.to, 'invalid range');
  if (body.streams !== undefined) throw new StoreError('DECRYPTION_FAILED', { reason: 'no key' });
  let blobStart = 0;
  for (const blob of body.blobs) {
    const from = Math.max(range.from, blobStart) - blobStart;
    const sizeBytes = blob.plainBytes ?? blob.sizeBytes;
    const to = Math.min(range.to, blobStart + sizeBytes) - blobStart;
    if (from < to)
      await readPart(context, blob, { ...request, range: { from, to, isUnchecked } }, sink);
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
  readonly firstStripe: number;
  readonly endStripe: number;
}

/** Pushes a range of the stored bytes of one blob. */
export async function readBlob(
  context: DataPathContext,
  blob: BlobRef,
  request: ReadRequest,
  sink: ByteSink,
): Promise<void> {
  const { range, signal, group } = request;
  const layout = stripeLayout(blob.sizeBytes, blob.profile, blob.blockBytes);
  const stripeBytes = blob.profile.k * blob.blockBytes;
  const endStripe = Math.floor((range.to - 1) / stripeBytes) + 1;
  const open = (firstStripe: number): OpenWindow => {
    const count = context.readPool.isTight ? 1 : WINDOW_STRIPES_MAX;
    // The tags of an encrypted body of a round size make a tiny last stripe. It joins this window.
    const isTailNext =
      firstStripe + count === layout.fullStripes && layout.tailBlockBytes < PAGE_BYTES;
    const end = Math.min(endStripe, firstStripe + count + Number(isTailNext));
    const window = shardWindow(blob, layout, { range, firstStripe, endStripe: end, group });
    const reader = new StripeReader(context, window, signal, request.sender);
    const isRead = reader.read();
    isRead.catch(() => undefined);
    return { reader, isRead, firstStripe, endStripe: end };
  };
  let current: OpenWindow | null = open(Math.floor(range.from / stripeBytes));
  let next: OpenWindow | null = null;
  try {
    while (current !== null) {
      await current.isRead;
      next = current.endStripe < endStripe ? open(current.endStripe) : null;
      await pushWindow(layout, current, range, sink);
      if (signal.aborted) throw new StoreError('CANCELLED');
      current.reader.release();
      current = next;
      next = null;
    }
  } catch (error) {
    // The next read may choose other shards, and then nobody would report the damaged one.
    if (range.isUnchecked === true && hasCode(error, 'DECRYPTION_FAILED'))
      await current?.reader.findDamage();
    throw error;
  } finally {
    current?.reader.release();
    next?.reader.release();
  }
}

async function pushWindow(
  layout: StripeLayout,
  window: OpenWindow,
  range: ByteRange,
  sink: ByteSink,
): Promise<void> {
  for (let stripe = window.firstStripe; stripe < window.endStripe; stripe += 1) {
    for (let shard = 0; shard < layout.profile.k; shard += 1) {
      const part = blockPart(layout, { stripe, shard }, range);
      if (part === null) continue;
      const wait = sink(window.reader.bytes(shard, part.from, part.to));
      if (wait !== undefined) await wait;
    }
  }
}

/**
 * The part of a block that is in `range` of the blob, as a range of the shard; null when it is
 * empty.
 */
function blockPart(
  layout: StripeLayout,
  block: { readonly stripe: number; readonly shard: number },
  range: ByteRange,
): ByteRange | null {
  const { profile, blockBytes, fullStripes, tailBlockBytes, sizeBytes } = layout;
  const lengthBytes = block.stripe < fullStripes ? blockBytes : tailBlockBytes;
  const blobStart = block.stripe * profile.k * blockBytes + block.shard * lengthBytes;
  const from = Math.max(range.from, blobStart);
  const to = Math.min(range.to, blobStart + lengthBytes, sizeBytes);
  if (from >= to) return null;
  const shardStart = block.stripe * blockBytes - blobStart;
  return { from: shardStart + from, to: shardStart + to };
}

/** The smallest page-aligned part of the shards that contains `range` of these stripes. */
function shardWindow(
  blob: BlobRef,
  layout: StripeLayout,
  part: Pick<ShardWindow, 'group'> & {
    readonly range: StoredRange;
    readonly firstStripe: number;
    readonly endStripe: number;
  },
): ShardWindow {
  const wanted = new Set<number>();
  let from = Number.POSITIVE_INFINITY;
  let to = 0;
  for (let stripe = part.firstStripe; stripe < part.endStripe; stripe += 1) {
    for (let shard = 0; shard < layout.profile.k; shard += 1) {
      const block = blockPart(layout, { stripe, shard }, part.range);
      if (block === null) continue;
      wanted.add(shard);
      from = Math.min(from, block.from);
      to = Math.max(to, block.to);
    }
  }
  assert(wanted.size > 0, 'window without bytes');
  return {
    blob,
    group: part.group,
    fromBytes: Math.floor(from / PAGE_BYTES) * PAGE_BYTES,
    toBytes: Math.min(layout.shardSizeBytes, Math.ceil(to / PAGE_BYTES) * PAGE_BYTES),
    wanted,
    isUnchecked: part.range.isUnchecked,
  };
}
