import { isUnreferenced } from '@azimuth/clients';
import { isDeletionHeld } from '@azimuth/jobs';
import { leavingIntent } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';

import { isCurrent } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { addressOf } from '../shards/blob-shards';
import { disksOfGroup, listGroup, readableDisks } from '../shards/group-listing';
import { restoreMisplacedShards, shardKey } from '../shards/stray-shards';
import type { DiskPage } from '../shards/stray-shards';
import { withWitnesses } from './collect-orphans';

/**
 * Deletes shards that moved slots have left on their old disks. No reader finds them, because
 * readers ask the disk of the slot. A shard is deleted only in one of two cases:
 * - A linearizable read finds a reference to the blob, and the disk of the slot has just read the
 *   same shard and found it intact.
 * - Nothing references the blob, a majority of the replicas confirms this, the blob is too old to
 *   be committed, and the disk of the slot does not have the shard either.
 *
 * If the disk of the slot should have the shard but does not, the shard is copied there. Disks that
 * are leaving are skipped, because they are removed as a whole. Nothing is deleted while a retained
 * backup may be older than the move.
 */
export async function collectStrays(context: CuratorContext, group: PlacementGroup): Promise<void> {
  const map = context.view.map();
  const placedSinceMs = context.holds.placedSinceMs(group, context.leaderNowMs());
  const own = new Set(disksOfGroup(group));
  const foreign = [...map.disks.keys()].filter(
    (diskId) => !own.has(diskId) && leavingIntent(map, diskId) === null,
  );
  for (const diskId of readableDisks(map, foreign)) {
    for await (const page of listGroup(context, group, [diskId])) {
      await collectPage(context, group, { diskId, page }, placedSinceMs);
    }
  }
}

async function collectPage(
  context: CuratorContext,
  group: PlacementGroup,
  { diskId, page }: DiskPage,
  placedSinceMs: number,
): Promise<void> {
  const { resolved, inPlace } = await restoreMisplacedShards(context, group, { diskId, page });
  // The copying goes on: a restored map may have slots on the disks that they have left since.
  if (isDeletionHeld(context.view) || context.holds.keepsStrays(placedSinceMs)) return;
  const old = page.filter(
    ({ blob: { blobId } }) =>
      isUnreferenced(resolved, blobId) &&
      context.leaderNowMs() - createdMsOfBlob(blobId) > context.settings.orphanAgeMinMs,
  );
  const dead = new Set((await withWitnesses(context, old)).map(({ blob }) => blob.blobId));
  const strays = page.flatMap(({ blob: { blobId }, found }) => {
    const isDead = dead.has(blobId);
    const isLive = resolved.get(blobId)?.blob.pgId === group.pgId;
    return found
      .map(({ shardIndex }) => ({ blobId, shardIndex }))
      .filter((shard) => {
        const verdict = inPlace.get(shardKey(shard));
        return (isLive && verdict === 'intact') || (isDead && verdict === 'absent');
      });
  });
  for (const { blobId, shardIndex } of strays) {
    // The check is valid only for the slots at that time. If a slot of the group moves to this disk
    // meanwhile, the disk needs its shards again.
    if (!isCurrent(context, group)) return;
    const address = addressOf(context.view.map(), diskId, blobId, shardIndex);
    if (address === null) return;
    await context.throttle.run(
      () => context.storage.deleteShard(address, context.signal),
      context.signal,
    );
    context.metrics.straysDeleted.inc();
  }
}
