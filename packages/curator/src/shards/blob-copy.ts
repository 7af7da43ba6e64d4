import type { ShardAddress, ShardWriter } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import { shardCount, stripeLayout } from '@azimuth/placement';
import type { PlacementGroup, StripeLayout } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { addressOf, attributesOf, decodeWindows, WINDOW_BYTES, withSources } from './blob-shards';
import type { BlobShape } from './blob-shards';

/**
 * Re-encodes the blob `source` as `copy`, which may have another k+m. Resolves only when all shards
 * of the copy are durable, because the copy will replace the source.
 *
 * @throws StoreError TOO_FEW_SHARDS, UNAVAILABLE (a disk of `copy.group` is unreachable),
 *   OVERLOADED, and errors of storage nodes. After an error, nothing references the copy and the
 *   source is unchanged.
 */
export async function copyBlob(
  context: CuratorContext,
  source: { readonly blob: BlobShape; readonly group: PlacementGroup },
  copy: { readonly blob: BlobShape; readonly group: PlacementGroup },
): Promise<void> {
  const { blob, group } = source;
  await context.rebuilds.run(() =>
    withSources(context, blob, group, [], async (sources) => {
      const writer = new StripeWriter(context, copy.blob, copy.group);
      try {
        await readBlob(context, blob, sources, (bytes) => writer.write(bytes));
        await writer.finish();
      } catch (error) {
        writer.abort();
        throw error;
      }
    }),
  );
}

/** Reads a blob from k shards and passes its bytes to `sink` in order. */
async function readBlob(
  context: CuratorContext,
  blob: BlobShape,
  sources: readonly ShardAddress[],
  sink: (bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const layout = stripeLayout(blob.sizeBytes, blob.profile, blob.blockBytes);
  const windowBytesMax = Math.max(1, Math.floor(WINDOW_BYTES / blob.blockBytes)) * blob.blockBytes;
  const wanted = Array.from({ length: blob.profile.k }, (_, shardIndex) => shardIndex);
  const plan = { sources, wanted, windowBytesMax };
  await decodeWindows(context, blob, plan, async (bytesOf, from, to) => {
    for (const piece of dataPieces(layout, from, to)) {
      const start = piece.from - from;
      await sink(bytesOf(piece.shardIndex).slice(start, start + piece.lengthBytes));
    }
  });
}

interface DataPiece {
  readonly shardIndex: number;
  /** Offset within the shard. */
  readonly from: number;
  readonly lengthBytes: number;
}

/** Lists the data shards' pieces between shard offsets `from` and `to`, in blob byte order. */
export function dataPieces(layout: StripeLayout, from: number, to: number): readonly DataPiece[] {
  const { profile, blockBytes, fullStripes, tailBlockBytes, sizeBytes } = layout;
  const pieces: DataPiece[] = [];
  for (let stripe = Math.floor(from / blockBytes); stripe * blockBytes < to; stripe += 1) {
    const isFull = stripe < fullStripes;
    const length = isFull ? blockBytes : tailBlockBytes;
    for (let shardIndex = 0; shardIndex < profile.k; shardIndex += 1) {
      const blobOffset = stripe * profile.k * blockBytes + shardIndex * length;
      const lengthBytes = Math.min(length, sizeBytes - blobOffset);
      if (lengthBytes > 0) pieces.push({ shardIndex, from: stripe * blockBytes, lengthBytes });
    }
  }
  return pieces;
}

/** Splits bytes into stripes of one profile, encodes them, and writes all n shards. */
class StripeWriter {
  readonly #context: CuratorContext;
  readonly #layout: StripeLayout;
  readonly #writers: readonly ShardWriter[];
  /** Data of the current stripe: k consecutive blocks. */
  readonly #stripe: Uint8Array;
  #filledBytes = 0;
  #stripeIndex = 0;

  constructor(context: CuratorContext, blob: BlobShape, group: PlacementGroup) {
    this.#context = context;
    this.#layout = stripeLayout(blob.sizeBytes, blob.profile, blob.blockBytes);
    const map = context.view.map();
    const addresses = group.slots.map((diskId, slot) => addressOf(map, diskId, blob.blobId, slot));
    const attributes = attributesOf(blob);
    this.#writers = addresses.map((address) => {
      if (address === null) throw new StoreError('UNAVAILABLE', { pgId: group.pgId });
      return context.storage.openShard(address, attributes, context.signal);
    });
    this.#stripe = new Uint8Array(blob.profile.k * this.#blockBytes());
  }

  async write(bytes: Uint8Array): Promise<void> {
    let at = 0;
    while (at < bytes.length) {
      const stripeBytes = this.#layout.profile.k * this.#blockBytes();
      const taken = Math.min(bytes.length - at, stripeBytes - this.#filledBytes);
      this.#stripe.set(bytes.subarray(at, at + taken), this.#filledBytes);
      this.#filledBytes += taken;
      at += taken;
      if (this.#filledBytes === stripeBytes) await this.#flush();
    }
  }

  async finish(): Promise<void> {
    if (this.#filledBytes > 0) await this.#flush();
    await Promise.all(this.#writers.map((writer) => writer.finish()));
  }

  abort(): void {
    for (const writer of this.#writers) writer.abort();
  }

  #blockBytes(): number {
    const { fullStripes, blockBytes, tailBlockBytes } = this.#layout;
    return this.#stripeIndex < fullStripes ? blockBytes : tailBlockBytes;
  }

  async #flush(): Promise<void> {
    const { codec } = this.#context;
    const { profile } = this.#layout;
    const blockBytes = this.#blockBytes();
    const base = codec.arena.allocate(blockBytes * shardCount(profile));
    if (base === null) throw new StoreError('OVERLOADED');
    try {
      this.#stripe.fill(0, this.#filledBytes);
      codec.memory.set(this.#stripe.subarray(0, profile.k * blockBytes), base);
      if (profile.m > 0) codec.encode(profile, base, base + profile.k * blockBytes, blockBytes);
      await Promise.all(
        this.#writers.map((writer, slot) => {
          const start = base + slot * blockBytes;
          return writer.write(codec.memory.subarray(start, start + blockBytes));
        }),
      );
    } finally {
      codec.arena.free(base);
    }
    this.#stripeIndex += 1;
    this.#filledBytes = 0;
  }
}
