import { isUnreferenced } from '@azimuth/cluster-client';
import { inBatches, mapLimited, StoreError } from '@azimuth/common';
import { canMove, isDiskGone, isDiskReadable, isDiskWritable } from '@azimuth/placement';
import type { ClusterMap, DiskId, PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import { readableNodeOf } from '../shards/blob-shards';
import { copyShard } from '../shards/copy-shard';
import { fenceLateWriters } from '../shards/fence-group';
import { isEveryBlobListed, listGroup, readableDisks } from '../shards/group-listing';
import type { ListedBlob } from '../shards/group-listing';
import { rebuildShards } from '../shards/rebuild-shards';
import { recheckLost } from '../shards/recheck-lost';
import { VERIFY_SHARDS_MAX } from '../shards/stray-shards';
import { deferFence } from './deferred-fences';
import { reportUnlistedBlobs } from './unlisted-blobs';

const REBUILDS_IN_PARALLEL = 8;

/**
 * Moves a placement group's shards from one disk to another. Each referenced blob's shard is
 * copied, or rebuilt if the old disk is unreadable. The group switches disks only after a complete
 * scan has verified every shard on the target (R3). Returns the number of shards still missing.
 *
 * If a disk has failed, the move is urgent, and proceeds even while an index group (a metadata
 * partition) is unreachable. All blobs of that partition are then assumed to be referenced. It may
 * also commit new blobs that the move misses; `settleDeferredFences` finds those later.
 *
 * @throws StoreError UNAVAILABLE when too few disks are readable to list all of the group's blobs
 */
export async function backfillGroup(
  context: CuratorContext,
  group: PlacementGroup,
): Promise<number> {
  const { backfill, pgId } = group;
  if (backfill === null) return 0;
  const { slot, targetDiskId } = backfill;
  const map = context.view.map();
  if (!isDiskWritable(map, targetDiskId)) throw new StoreError('UNAVAILABLE', { targetDiskId });

  const readable = readableDisks(map, group.slots);
  if (!canMove(map, group) || !isEveryBlobListed(map, group, slot)) {
    throw new StoreError('UNAVAILABLE', { pgId, readableSlots: readable.length });
  }
  const isPartialAllowed = group.slots.some((diskId) => hasFailed(map, diskId));
  const unfenced = await fenceLateWriters(context, group, { isPartialAllowed });
  let unverified = 0;
  const disks = new Set([...readable, targetDiskId]);
  for await (const page of listGroup(context, group, [...disks])) {
    unverified += await backfillPage(context, group, { slot, targetDiskId, unfenced }, page);
  }
  if (unverified === 0) {
    unverified = await reportUnlistedBlobs(context, group, async (blobIds) => {
      const proven = await intactOn(context, backfill, blobIds);
      return blobIds.filter((blobId) => !proven.has(blobId));
    });
  }
  if (unverified === 0 && unfenced.size > 0) await deferFence(context, pgId);
  // Retry if the placement group changed meanwhile: the backfill may have pointed at another disk
  // for a while, letting garbage collection delete the shards that we copied to `targetDiskId`.
  if (unverified > 0 || context.view.map().groups.get(pgId) !== group) {
    context.logger.info({ pgId, slot, unverified }, 'cannot finish moving a slot yet; will retry');
    return unverified;
  }
  const args = { pgId, slot, targetDiskId };
  await context.metadata.root('FinishBackfill', args, { signal: context.signal });
  context.metrics.backfillsFinished.inc();
  context.logger.info(args, 'moved a slot to another disk');
  return 0;
}

/** Backfills a batch of blobs. Returns how many shards are still not intact on the target. */
async function backfillPage(
  context: CuratorContext,
  group: PlacementGroup,
  move: {
    readonly slot: number;
    readonly targetDiskId: string;
    readonly unfenced: ReadonlySet<string>;
  },
  page: readonly ListedBlob[],
): Promise<number> {
  const { slot, targetDiskId, unfenced } = move;
  const isResolvable = ({ blob }: ListedBlob): boolean =>
    !unfenced.has(indexGroupOfBlob(context, blob.blobId));
  const resolved = await resolveBlobs(context, page.filter(isResolvable));
  // Skip leftover shards of aborted writes: they cannot be rebuilt, and would block the backfill.
  const wanted = page.filter((listed) =>
    isResolvable(listed)
      ? !isUnreferenced(resolved, listed.blob.blobId)
      : mayBeDecodable(context.view.map(), group, listed),
  );
  const proven = await intactOn(
    context,
    move,
    wanted.map(({ blob }) => blob.blobId),
  );
  const missing = wanted.filter(({ blob }) => !proven.has(blob.blobId));
  const lost = await recheckLost(context, resolved);
  const rebuilt = await mapLimited(missing, REBUILDS_IN_PARALLEL, async ({ blob, present }) => {
    const shape = resolved.get(blob.blobId)?.blob ?? blob;
    const target = { shardIndex: slot, diskId: targetDiskId };
    try {
      // Try a plain copy first, which reads one shard instead of k. `rebuildShards` then verifies
      // the copy, and reconstructs the shard if the copy failed.
      const from = present.has(slot) ? (group.slots[slot] ?? null) : null;
      if (from !== null) await copyShard(context, shape, { from, target });
      // A blob with fewer than k shards left cannot be rebuilt, so count it as done. The copy above
      // preserves this shard in case the others come back.
      if (lost.has(blob.blobId)) return true;
      return (await rebuildShards(context, shape, group, [target])).has(slot);
    } catch (error) {
      context.signal.throwIfAborted();
      const { pgId } = group;
      context.logger.warn(
        { pgId, blobId: blob.blobId, error },
        'cannot copy a shard to its new disk yet; will retry',
      );
      return false;
    }
  });
  return rebuilt.filter((isProven) => !isProven).length;
}

/** True if a disk is unreadable or failed a write or fsync, so moving its shards is urgent. */
export function hasFailed(map: ClusterMap, diskId: DiskId): boolean {
  return !isDiskReadable(map, diskId) || map.disks.get(diskId)?.state === 'fenced';
}

/** False when the blob would have fewer than k shards even if all unreachable disks returned. */
function mayBeDecodable(map: ClusterMap, group: PlacementGroup, { found }: ListedBlob): boolean {
  const unreachable = group.slots.filter(
    (diskId) => !isDiskReadable(map, diskId) && !isDiskGone(map, diskId),
  );
  return found.length + unreachable.length >= group.profile.k;
}

/** Returns the blobs whose shard the backfill target has read and found intact. */
async function intactOn(
  context: CuratorContext,
  { slot, targetDiskId: diskId }: NonNullable<PlacementGroup['backfill']>,
  blobIds: readonly string[],
): Promise<ReadonlySet<string>> {
  const shards = blobIds.map((blobId) => ({ blobId, shardIndex: slot }));
  const intact = new Set<string>();
  const node = readableNodeOf(context.view.map(), diskId);
  if (node === null) throw new StoreError('UNAVAILABLE', { diskId });
  for (const names of inBatches(shards, VERIFY_SHARDS_MAX)) {
    const verdicts = await context.control.verifyShards(node, diskId, names, context.signal);
    names.forEach(({ blobId }, index) => {
      if (verdicts[index] === 'intact') intact.add(blobId);
    });
  }
  return intact;
}

/** The placement groups with a backfill in progress. */
export function groupsToBackfill(context: CuratorContext): readonly PlacementGroup[] {
  return [...context.view.map().groups.values()].filter(({ backfill }) => backfill !== null);
}
