import { PageCursor } from '@azimuth/cluster-client';
import type { ShardListEntry } from '@azimuth/cluster-client';
import { required, StoreError } from '@azimuth/common';
import { isDiskGone, isDiskReadable } from '@azimuth/placement';
import type { BlobId, ClusterMap, DiskId, PlacementGroup } from '@azimuth/placement';
import { ageOrderOf, BLOB_TIME_END_MS, blobIdBefore, createdMsOfBlob } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import type { BlobShape } from './blob-shards';

const LIST_PAGE_SHARDS = 500;
/** First page size when listing only shards created before some time. It doubles with each page. */
const FIRST_PAGE_SHARDS = 8;

/** The blobs that were created in [fromMs, untilMs). */
export interface BlobSpan {
  readonly fromMs: number;
  readonly untilMs: number;
}

export const ALL_BLOBS: BlobSpan = { fromMs: 0, untilMs: BLOB_TIME_END_MS };

/** `slots[i]` is the disk of shard i. Empty if the placement group is not in the cluster map. */
export type GroupSlots = Pick<PlacementGroup, 'pgId' | 'slots'>;

/** A blob of a placement group, and the disks that list its shards. */
export interface ListedBlob {
  readonly blob: BlobShape;
  /** Indexes of the shards found in the right place: shard i on the placement group's disk i. */
  readonly present: ReadonlySet<number>;
  /** All shards on the listed disks, including misplaced ones. */
  readonly found: readonly { readonly diskId: DiskId; readonly shardIndex: number }[];
}

/** A placement group's disks, including the target of a running backfill. */
export function disksOfGroup(group: PlacementGroup): readonly DiskId[] {
  const { slots, backfill } = group;
  return backfill === null ? slots : [...slots, backfill.targetDiskId];
}

export function readableDisks(map: ClusterMap, diskIds: readonly DiskId[]): readonly DiskId[] {
  return diskIds.filter((diskId) => isDiskReadable(map, diskId));
}

/**
 * True if listing the readable disks finds every blob that still has k shards, so that moving the
 * group's shard position `slot` to another disk overlooks none. That holds while fewer than k of
 * the group's disks, including that of `slot`, are unreachable but not permanently lost.
 *
 * Also true if only the disk of `slot` is unreachable, as waiting for other disks cannot help. If
 * that disk returns later, its shards are moved to the slot's new disk.
 */
export function isEveryBlobListed(map: ClusterMap, group: PlacementGroup, slot: number): boolean {
  const out = group.slots.flatMap((diskId, index) =>
    isDiskGone(map, diskId) || isDiskReadable(map, diskId) ? [] : [index],
  );
  return out.length < group.profile.k || out.every((index) => index === slot);
}

/**
 * Lists a placement group's blobs on `diskIds` in pages, oldest first. Any disk error is thrown,
 * because an incomplete list would make existing shards look absent.
 */
export async function* listGroup(
  context: CuratorContext,
  group: GroupSlots,
  diskIds: readonly DiskId[],
  span = ALL_BLOBS,
): AsyncGenerator<readonly ListedBlob[]> {
  const lists = diskIds.map((diskId) => listDisk(context, group.pgId, diskId, span));
  for (;;) {
    const page: ListedBlob[] = [];
    while (page.length < LIST_PAGE_SHARDS) {
      await Promise.all(lists.map(({ cursor }) => cursor.fill()));
      const blobId = lowest(lists);
      if (blobId === null) break;
      page.push(takeBlob(group, lists, blobId));
    }
    if (page.length === 0) return;
    yield page;
  }
}

interface DiskList {
  readonly diskId: DiskId;
  readonly cursor: PageCursor<ShardListEntry, BlobId>;
}

function lowest(lists: readonly DiskList[]): BlobId | null {
  let blobId: BlobId | null = null;
  for (const {
    cursor: { head },
  } of lists) {
    if (head !== null && (blobId === null || isOlder(head.blobId, blobId))) blobId = head.blobId;
  }
  return blobId;
}

function isOlder(a: BlobId, b: BlobId): boolean {
  return a !== b && ageOrderOf(a) < ageOrderOf(b);
}

export function lastMsOf(page: readonly ListedBlob[]): number {
  return createdMsOfBlob(required(page.at(-1), 'blob of a page').blob.blobId);
}

function takeBlob(group: GroupSlots, lists: readonly DiskList[], blobId: BlobId): ListedBlob {
  const found: { diskId: DiskId; shardIndex: number }[] = [];
  const present = new Set<number>();
  let shape: ShardListEntry | null = null;
  for (const { diskId, cursor } of lists) {
    for (const entry of cursor.take((shard) => shard.blobId === blobId)) {
      shape = entry;
      found.push({ diskId, shardIndex: entry.shardIndex });
      if (group.slots[entry.shardIndex] === diskId) present.add(entry.shardIndex);
    }
  }
  if (shape === null) throw new RangeError('no disk lists the blob');
  const { blobSizeBytes, profile, blockBytes } = shape;
  const blob = { blobId, pgId: group.pgId, sizeBytes: blobSizeBytes, profile, blockBytes };
  return { blob, present, found };
}

function listDisk(context: CuratorContext, pgId: number, diskId: DiskId, span: BlobSpan): DiskList {
  let limit = span.untilMs < BLOB_TIME_END_MS ? FIRST_PAGE_SHARDS : LIST_PAGE_SHARDS;
  const read = async (afterBlobId: BlobId | null) => {
    const { storage, view, signal } = context;
    const map = view.map();
    const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
    if (node === undefined) throw new StoreError('UNAVAILABLE', { diskId });
    const query = { diskId, pgId, afterBlobId, limit };
    limit = Math.min(2 * limit, LIST_PAGE_SHARDS);
    const { shards, isTruncated } = await storage.listShards(node, query, signal);
    const items = shards.filter(({ blobId }) => createdMsOfBlob(blobId) < span.untilMs);
    const isAtEnd = !isTruncated || items.length < shards.length;
    return { items, next: isAtEnd ? null : (items.at(-1)?.blobId ?? null) };
  };
  const start = span.fromMs > 0 ? blobIdBefore(0, span.fromMs) : null;
  return { diskId, cursor: new PageCursor(read, start) };
}
