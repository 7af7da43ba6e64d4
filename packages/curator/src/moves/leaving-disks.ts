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

/** The readable draining disks that no placement group uses, but are not yet marked as drained. */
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

/**
 * Counts the blobs in `page` that still prevent the removal of this disk. First copies any of their
 * shards that are missing on the disks to which they are now assigned.
 */
async function countUnverified(
  context: CuratorContext,
  group: PlacementGroup,
  { diskId, page }: DiskPage,
): Promise<number> {
  const { resolved, slotVerdicts } = await restoreMisplacedShards(context, group, { diskId, page });
  const { leavingAgeMinMs } = context.settings;
  const isYoung = (blobId: string): boolean => {
    const createdMs = createdMsOfBlob(blobId);
    // A blob dated far in the future would otherwise block the disk's removal until that date.
    if (createdMs > context.leaderNowMs() + BLOB_SKEW_MS) return false;
    return context.trustedNowMs() - createdMs < leavingAgeMinMs;
  };
  const unreferenced = page.filter(({ blob }) => isUnreferenced(resolved, blob.blobId));
  // A recent unreferenced blob still needs this disk, as its upload may yet commit.
  const young = unreferenced.filter(({ blob }) => isYoung(blob.blobId));
  const referenced = page.filter(({ blob }) => !isUnreferenced(resolved, blob.blobId));
  const unverified = referenced.filter(({ blob: { blobId }, found }) =>
    found.some(({ shardIndex }) => slotVerdicts.get(shardKey({ blobId, shardIndex })) !== 'intact'),
  );
  return young.length + unverified.length;
}
