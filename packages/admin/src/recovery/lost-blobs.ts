import { indexGroupOfBlob, isUnreferenced, resolveBlobs } from '@azimuth/cluster-client';
import { groupBy, mapLimited } from '@azimuth/common';
import { INDEX_SLOT_COUNT, isDiskReadable } from '@azimuth/placement';
import type { StorageNodeEntry } from '@azimuth/placement';
import { blobIdBefore, createdMsOfBlob, indexSlotOfBlob } from '@azimuth/records';
import type { Recovery } from '@azimuth/records';

import { PARALLEL_MAX } from '../cluster-access';
import type { Call } from '../operation';

/** Maximum blob ids per placement group held in memory to avoid counting a blob twice. */
const GROUP_BLOBS_MAX = 1_000_000;

/** Blobs that are still on disk, but whose metadata was lost in a disaster recovery. */
export interface LostBlobs {
  count: number;
  sizeBytes: number;
  /** Creation time of the newest lost blob; 0 if there is none. */
  lastMs: number;
  /** Placement groups that hold lost blobs but are not in the cluster map. */
  readonly unknownGroups: number[];
  /** False if `count` may be too low: a disk did not respond, or `GROUP_BLOBS_MAX` was reached. */
  isComplete: boolean;
}

type Source = Pick<Call, 'metadata' | 'view' | 'signal'> & {
  readonly storage: Pick<Call['storage'], 'listGroups' | 'listShards'>;
};

interface ShardLocation {
  readonly node: StorageNodeEntry;
  readonly diskId: string;
  readonly pgId: number;
}

/** Finds the blobs that are still on disk, but whose metadata a disaster recovery lost. */
export async function findLostBlobs(source: Source, recovery: Recovery): Promise<LostBlobs> {
  const { metadata, storage, view, signal } = source;
  const map = view.map();
  const { indexGroups } = map.settings;
  const lost: LostBlobs = {
    count: 0,
    sizeBytes: 0,
    lastMs: 0,
    unknownGroups: [],
    isComplete: true,
  };
  const disks = [...map.disks.values()].filter(({ state }) => state !== 'lost');
  const locations = await mapLimited(disks, PARALLEL_MAX, async ({ diskId, nodeId }) => {
    const node = isDiskReadable(map, diskId) ? map.nodes.get(nodeId) : undefined;
    const pgIds = node === undefined ? null : await storage.listGroups(node, diskId);
    if (node !== undefined && pgIds !== null) return pgIds.map((pgId) => ({ node, diskId, pgId }));
    lost.isComplete = false;
    return [];
  });
  const keptMs = (slot: number): number => {
    const group = indexGroupOfBlob(blobIdBefore(slot, 0), indexGroups);
    return recovery.points.find((point) => point.group === group)?.timeMs ?? 0;
  };
  for (const [pgId, ofGroup] of groupBy(locations.flat(), (location) => location.pgId)) {
    const sizes = new Map<string, number>();
    for (const location of ofGroup) {
      const isListed = await listBetween(source, location, [keptMs, recovery.recoveredMs], sizes);
      lost.isComplete &&= isListed;
    }
    const resolved = await resolveBlobs(metadata, indexGroups, [...sizes.keys()], { signal });
    const unused = [...sizes].filter(([blobId]) => isUnreferenced(resolved, blobId));
    if (unused.length > 0 && !map.groups.has(pgId)) lost.unknownGroups.push(pgId);
    for (const [blobId, sizeBytes] of unused) {
      lost.count += 1;
      lost.sizeBytes += sizeBytes;
      lost.lastMs = Math.max(lost.lastMs, createdMsOfBlob(blobId));
    }
  }
  return lost;
}

/**
 * Adds a disk's blobs created in a time span to `sizes`; false if the listing is incomplete. The
 * span's start depends on the blob's index slot, as each index group was recovered to its own time.
 */
async function listBetween(
  { storage, signal }: Source,
  { node, diskId, pgId }: ShardLocation,
  [fromMsOf, untilMs]: readonly [(slot: number) => number, number],
  sizes: Map<string, number>,
): Promise<boolean> {
  const fromMs = Math.min(...Array.from({ length: INDEX_SLOT_COUNT }, (_, slot) => fromMsOf(slot)));
  for (let afterBlobId = blobIdBefore(0, Math.floor(fromMs)); sizes.size < GROUP_BLOBS_MAX;) {
    signal.throwIfAborted();
    const page = await storage.listShards(node, { diskId, pgId, afterBlobId });
    if (page === null) return false;
    for (const { blobId, blobSizeBytes } of page.shards) {
      const createdMs = createdMsOfBlob(blobId);
      const isInSpan = createdMs >= fromMsOf(indexSlotOfBlob(blobId)) && createdMs < untilMs;
      if (isInSpan) sizes.set(blobId, blobSizeBytes);
    }
    const last = page.shards.at(-1)?.blobId;
    if (!page.isTruncated || last === undefined || createdMsOfBlob(last) >= untilMs) return true;
    afterBlobId = last;
  }
  return false;
}
