import { BLOB_SKEW_MS, isUnreferenced } from '@azimuth/cluster-client';
import { leavingIntent } from '@azimuth/placement';
import type { ClusterMap, DiskEntry, DiskId, PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { disksOfGroup, listGroup, readableDisks } from '../shards/group-listing';
import { restoreMisplacedShards, shardKey } from '../shards/stray-shards';
import type { DiskPage } from '../shards/stray-shards';

/**
 * Confirms that draining disks that no placement group uses any more are safe to remove: every
 * referenced shard on them is intact on the disk that took over. It also repairs the shards of
 * writes that raced with that move. A disk may be removed only after this check.
 */
export async function confirmDrainedDisks(context: CuratorContext): Promise<void> {
  for (const { diskId } of vacatedDisks(context.view.map())) {
    if (!(await isDrained(context, diskId))) continue;
    await context.metadata.root('ConfirmDrained', { diskId }, { signal: context.signal });
    context.logger.info({ diskId }, 'disk drained');
  }
}

/** The readable draining disks that hold no shard slot and are not yet confirmed as drained. */
function vacatedDisks(map: ClusterMap): readonly DiskEntry[] {
  const used = new Set([...map.groups.values()].flatMap((group) => disksOfGroup(group)));
  return [...map.disks.values()].filter(
    ({ diskId, drainedMs }) =>
      drainedMs === undefined &&
      !used.has(diskId) &&
      leavingIntent(map, diskId) !== null &&
      readableDisks(map, [diskId]).length > 0,
  );
}

async function isDrained(context: CuratorContext, diskId: DiskId): Promise<boolean> {
  let unverified = 0;
  for (const group of context.view.map().groups.values()) {
    for await (const page of listGroup(context, group, [diskId])) {
      unverified += await countUnverified(context, group, { diskId, page });
    }
  }
  if (unverified > 0) context.logger.info({ diskId, unverified }, 'disk not drained yet');
  return unverified === 0;
}

/** Counts the listed blobs that may still need this disk. Also restores misplaced shards. */
async function countUnverified(
  context: CuratorContext,
  group: PlacementGroup,
  { diskId, page }: DiskPage,
): Promise<number> {
  const { resolved, slotVerdicts } = await restoreMisplacedShards(context, group, { diskId, page });
  const { leavingAgeMinMs } = context.settings;
  const isYoung = (blobId: string): boolean => {
    const createdMs = createdMsOfBlob(blobId);
    // Young blobs delay the disk's removal, so do not count one that is dated far in the future.
    if (createdMs > context.leaderNowMs() + BLOB_SKEW_MS) return false;
    return context.trustedNowMs() - createdMs < leavingAgeMinMs;
  };
  const unreferenced = page.filter(({ blob }) => isUnreferenced(resolved, blob.blobId));
  // A running write may still commit a blob that nothing references yet.
  const young = unreferenced.filter(({ blob }) => isYoung(blob.blobId));
  const referenced = page.filter(({ blob }) => !isUnreferenced(resolved, blob.blobId));
  const unverified = referenced.filter(({ blob: { blobId }, found }) =>
    found.some(({ shardIndex }) => slotVerdicts.get(shardKey({ blobId, shardIndex })) !== 'intact'),
  );
  return young.length + unverified.length;
}
