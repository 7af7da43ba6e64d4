import { PAGE_BYTES } from '@azimuth/cluster-client';
import type { ShardAddress, ShardAttributes, ShardWriter } from '@azimuth/cluster-client';
import { hasCode, retryOverloaded, StoreError } from '@azimuth/common';
import { chooseReaders, isDiskReadable, shardCount, stripeLayout } from '@azimuth/placement';
import type {
  BlobId,
  ClusterMap,
  DiskId,
  PlacementGroup,
  StorageNodeEntry,
} from '@azimuth/placement';
import type { BlobRef } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';

/** Bytes of each shard that are decoded at a time; a multiple of the checksum page size. */
export const WINDOW_BYTES = 256 * 1024;

/** The attributes of a blob that are needed to read and write its shards. */
export type BlobShape = Pick<BlobRef, 'blobId' | 'pgId' | 'sizeBytes' | 'profile' | 'blockBytes'>;

/** The node of a disk, or null if the disk cannot be read now. */
export function readableNodeOf(map: ClusterMap, diskId: DiskId): StorageNodeEntry | null {
  const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
  return node === undefined || !isDiskReadable(map, diskId) ? null : node;
}

/** The address of a shard on a disk, or null if the disk cannot be read now. */
export function addressOf(
  map: ClusterMap,
  diskId: DiskId,
  blobId: BlobId,
  shardIndex: number,
): ShardAddress | null {
  const node = readableNodeOf(map, diskId);
  return node && { node, diskId, blobId, shardIndex };
}

export function attributesOf(blob: BlobShape): ShardAttributes {
  const { pgId, profile, sizeBytes, blockBytes } = blob;
  const { shardSizeBytes } = stripeLayout(sizeBytes, profile, blockBytes);
  return { pgId, profile, blobSizeBytes: sizeBytes, blockBytes, shardSizeBytes };
}

/** Reads any range of a shard. Transfers complete pages, because each checksum covers a page. */
export async function readRange(
  context: CuratorContext,
  address: ShardAddress,
  shardSizeBytes: number,
  range: { readonly from: number; readonly to: number },
): Promise<Uint8Array> {
  const from = Math.floor(range.from / PAGE_BYTES) * PAGE_BYTES;
  const to = Math.min(shardSizeBytes, Math.ceil(range.to / PAGE_BYTES) * PAGE_BYTES);
  const pages = { offsetBytes: from, lengthBytes: to - from };
  const { storage, clock, signal } = context;
  const read = () => storage.readShard(address, pages, { signal });
  const bytes = await retryOverloaded(clock, signal, read);
  countZoneBytes(context, address.node.zone, context.zone, to - from);
  return bytes.subarray(range.from - from, range.to - from);
}

/** Adds bytes that this curator sent or received to the zone-to-zone traffic metric. */
export function countZoneBytes(
  { metrics }: CuratorContext,
  fromZone: string,
  toZone: string,
  bytes: number,
): void {
  metrics.zoneBytes.inc({ from_zone: fromZone, to_zone: toZone, purpose: 'curator' }, bytes);
}

/**
 * Runs `use` with k readable shards. If one of them fails, runs `use` again with other shards, so
 * `use` must start from the beginning each time.
 *
 * @throws StoreError TOO_FEW_SHARDS when fewer than k shards remain.
 */
export async function withSources<T>(
  context: CuratorContext,
  blob: BlobShape,
  group: PlacementGroup,
  excluded: readonly number[],
  use: (sources: readonly ShardAddress[]) => Promise<T>,
): Promise<T> {
  const failed = new Set(excluded);
  for (;;) {
    const map = context.view.map();
    const sources = chooseReaders(map, group, {
      zone: null,
      isSuspect: (diskId) => context.view.isSuspect(diskId),
      random: context.random,
    })
      .filter(({ shardIndex }) => !failed.has(shardIndex))
      .slice(0, blob.profile.k)
      .map(({ node, diskId, shardIndex }) => ({ node, diskId, blobId: blob.blobId, shardIndex }));
    if (sources.length < blob.profile.k) {
      throw new StoreError('TOO_FEW_SHARDS', { blobId: blob.blobId, readable: sources.length });
    }
    try {
      return await use(sources);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      failed.add(error.shardIndex);
      const isGone = hasCode(error.cause, 'SHARD_NOT_FOUND', 'SHARD_CORRUPT', 'DISK_UNKNOWN');
      const diskId = group.slots[error.shardIndex];
      if (!isGone && diskId !== undefined) context.view.reportDiskFailure(diskId);
    }
  }
}

/** A source shard could not be read. Another shard may replace it. */
class SourceError extends Error {
  readonly shardIndex: number;

  constructor(shardIndex: number, cause: unknown) {
    super(`shard ${shardIndex} cannot be read`, { cause });
    this.shardIndex = shardIndex;
  }
}

/**
 * Reads `sources` window by window, decodes those of the `wanted` shards that are not among them,
 * and calls `use` for each window [from, to). `bytesOf` returns a shard's bytes of that window.
 * They lie in the codec's memory, and are valid only until `use` resolves.
 *
 * @throws StoreError OVERLOADED when the memory is full; the errors that `withSources` handles
 */
export async function decodeWindows(
  context: CuratorContext,
  blob: BlobShape,
  plan: {
    readonly sources: readonly ShardAddress[];
    readonly wanted: readonly number[];
    readonly windowBytesMax: number;
  },
  use: (bytesOf: (shardIndex: number) => Uint8Array, from: number, to: number) => Promise<void>,
): Promise<void> {
  const { codec } = context;
  const { sources, wanted, windowBytesMax } = plan;
  const { shardSizeBytes } = attributesOf(blob);
  const windowBytes = Math.min(windowBytesMax, shardSizeBytes);
  const base = codec.arena.allocate(windowBytes * shardCount(blob.profile));
  if (base === null) throw new StoreError('OVERLOADED', { arenaFreeBytes: codec.arena.freeBytes });
  const offsetOf = (shardIndex: number): number => base + shardIndex * windowBytes;
  const blocks = new Array<number | null>(shardCount(blob.profile)).fill(null);
  for (const { shardIndex } of sources) blocks[shardIndex] = offsetOf(shardIndex);
  const targets = wanted
    .filter((shardIndex) => blocks[shardIndex] === null)
    .map((shardIndex) => ({ shardIndex, offset: offsetOf(shardIndex) }));
  try {
    for (let from = 0; from < shardSizeBytes; from += windowBytes) {
      const to = Math.min(from + windowBytes, shardSizeBytes);
      const bytesOf = (shardIndex: number): Uint8Array =>
        codec.memory.subarray(offsetOf(shardIndex), offsetOf(shardIndex) + to - from);
      await context.throttle.run(async () => {
        const bytes = await readSources(context, sources, shardSizeBytes, { from, to });
        sources.forEach(({ shardIndex }, index) => {
          codec.memory.set(bytes[index] as Uint8Array, offsetOf(shardIndex));
        });
        if (targets.length > 0) codec.reconstruct(blob.profile, blocks, targets, to - from);
        await use(bytesOf, from, to);
      }, context.signal);
    }
  } finally {
    codec.arena.free(base);
  }
}

/** Reads the same range of each source. Throws a SourceError that names a failed source. */
async function readSources(
  context: CuratorContext,
  sources: readonly ShardAddress[],
  shardSizeBytes: number,
  range: { readonly from: number; readonly to: number },
): Promise<readonly Uint8Array[]> {
  const results = await Promise.allSettled(
    sources.map((source) => readRange(context, source, shardSizeBytes, range)),
  );
  return results.map((result, index) => {
    if (result.status === 'fulfilled') return result.value;
    if (context.signal.aborted) throw new StoreError('CANCELLED');
    throw new SourceError(sources[index]?.shardIndex ?? -1, result.reason);
  });
}

/** Stores what `fill` writes, and resolves when the shard is durable. The caller must verify it. */
export async function writeShard(writer: ShardWriter, fill: () => Promise<void>): Promise<void> {
  try {
    await fill();
    await writer.finish().catch((error: unknown) => {
      // An earlier attempt or another writer has stored the shard.
      if (!hasCode(error, 'SHARD_EXISTS')) throw error;
    });
  } catch (error) {
    writer.abort();
    throw error;
  }
}
