import { isUnreferenced } from '@azimuth/cluster-client';
import { mapLimited, sumOf } from '@azimuth/common';
import { isDiskReadable, isGivenUp } from '@azimuth/placement';
import type { ClusterMap, DiskId, PlacementGroup } from '@azimuth/placement';
import type { BlobRef, OutboxEntry } from '@azimuth/records';

import { forEachIndexGroup, indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { acknowledge, isOurs, outboxPages, resolveBlobs } from '../outbox';
import { addressOf } from '../shards/blob-shards';
import { disksOfGroup } from '../shards/group-listing';
import { GarbageAges } from './garbage-ages';
import { PartialDeletions } from './partial-deletions';

const DELETIONS_IN_PARALLEL = 8;

/**
 * Deletes a blob only if (R2) a committed garbage queue entry names it, a grace period has
 * certainly passed, and a linearizable read just before the deletion finds it unreferenced. A blob
 * that a backup may reference is kept as long as that backup.
 *
 * Reachable shards are deleted at once, but the entry stays queued until all the blob's disks have
 * responded. So the deletion is repeated after a crash or an outage.
 */
export async function collectGarbage(
  context: CuratorContext,
  partial = new PartialDeletions(),
  ages = new GarbageAges(),
): Promise<void> {
  partial.invalidate(context.view.map());
  // Garbage is counted by index group name, which has a suffix that changes when the group splits
  // (`index-0@3`). Drop the counts under outdated names, or those bytes would count twice.
  context.holds.forgetGarbage(indexGroups(context));
  await forEachIndexGroup(context, (indexGroup) =>
    collectGroup(context, indexGroup, partial, ages),
  );
}

async function collectGroup(
  context: CuratorContext,
  indexGroup: string,
  partial: PartialDeletions,
  ages: GarbageAges,
): Promise<void> {
  const kept = context.holds.garbageOf(indexGroup);
  let keptBytes = kept.settledBytes;
  let isSettled = true;
  for await (const entries of outboxPages(context, indexGroup, 'garbage', kept.afterId)) {
    const due = await ages.due(context, indexGroup, entries);
    const isInBackup = context.holds.blobTest();
    const held = new Set(due.filter(({ blob, createdMs }) => isInBackup(blob.blobId, createdMs)));
    // The leader keeps other curators' entries in `free`, although `collectPage` skips them. That
    // stops its cursor before them, so they do not leak if their own curator exits.
    const free = due.filter(
      (entry) => !held.has(entry) && (context.share.isLeader || isOurs(context, entry)),
    );
    if ((await collectPage(context, indexGroup, free, partial)) < free.length) isSettled = false;
    keptBytes += sumOf([...held].map(({ blob }) => shardBytesOf(blob)));
    kept.totalBytes = Math.max(kept.totalBytes, keptBytes);
    if (isSettled) [kept.afterId, kept.settledBytes] = [due.at(-1)?.id ?? kept.afterId, keptBytes];
    // Entries are listed oldest first, so once one is too recent to delete, so are all the rest.
    if (due.length < entries.length) break;
  }
}

function shardBytesOf({ sizeBytes, profile: { k, m } }: BlobRef): number {
  return Math.ceil(sizeBytes / k) * (k + m);
}

/** Deletes the blobs of these deletion queue entries. Returns how many entries left the queue. */
async function collectPage(
  context: CuratorContext,
  indexGroup: string,
  due: readonly OutboxEntry[],
  partial: PartialDeletions,
): Promise<number> {
  const isWaiting = (entry: OutboxEntry): boolean =>
    partial.has(indexGroup, entry) && unreachableDisks(context.view.map(), entry).length > 0;
  const possible = due.filter((entry) => isOurs(context, entry) && !isWaiting(entry));
  if (possible.length === 0) return 0;
  const resolved = await resolveBlobs(context, possible);
  const deleted = await mapLimited(possible, DELETIONS_IN_PARALLEL, async (entry) => {
    if (!isUnreferenced(resolved, entry.blob.blobId)) {
      context.logger.error(
        { blobId: entry.blob.blobId },
        'a blob in the garbage queue is still referenced; keeping it',
      );
      return null;
    }
    const map = context.view.map();
    const placement = map.groups.get(entry.blob.pgId);
    if (placement === undefined) return wasRemoved(map, entry.blob.pgId) ? entry : null;
    const isDeleted = await context.throttle.run(
      () => deleteEverywhere(context, placement, entry.blob.blobId, map),
      context.signal,
    );
    if (!isDeleted) return null;
    const unreachable = unreachableDisks(map, entry);
    if (unreachable.length === 0) return entry;
    partial.add(indexGroup, entry, unreachable);
    return null;
  });
  const gone = deleted.filter((entry) => entry !== null);
  await acknowledge(context, indexGroup, gone);
  context.metrics.blobsDeleted.inc({ reason: 'garbage' }, gone.length);
  return gone.length;
}

/**
 * For a `pgId` that the map lacks: true if the placement group was removed, false if it may be
 * newer than the map. Ids only grow, so a higher id in the map proves the removal.
 */
function wasRemoved({ groups }: ClusterMap, pgId: number): boolean {
  return [...groups.keys()].some((other) => other > pgId);
}

/** The unreachable disks that must still confirm the deletion of the entry's blob. */
function unreachableDisks(map: ClusterMap, { blob }: OutboxEntry): readonly DiskId[] {
  const group = map.groups.get(blob.pgId);
  const disks = group === undefined ? [] : disksToContact(map, group);
  return disks.map(({ diskId }) => diskId).filter((diskId) => !isDiskReadable(map, diskId));
}

/**
 * Disks that must confirm a blob's deletion. Excludes those that are lost, fenced, or both retired
 * and unreadable. If such a disk returns, its shards are orphans.
 */
function disksToContact(
  map: ClusterMap,
  group: PlacementGroup,
): { readonly diskId: string; readonly slot: number }[] {
  return disksOfGroup(group)
    .map((diskId, index) => ({
      diskId,
      slot: index < group.slots.length ? index : (group.backfill?.slot ?? 0),
    }))
    .filter(({ diskId }) => !isGivenUp(map, diskId) && map.disks.get(diskId)?.state !== 'fenced');
}

/** Deletes a blob's shards, skipping disks unreachable in `map`. True if no request failed. */
export async function deleteEverywhere(
  context: CuratorContext,
  group: PlacementGroup,
  blobId: string,
  map = context.view.map(),
): Promise<boolean> {
  const results = await Promise.allSettled(
    disksToContact(map, group).map(async ({ diskId, slot }) => {
      const address = addressOf(map, diskId, blobId, slot);
      if (address !== null) await context.storage.deleteShard(address, context.signal);
    }),
  );
  return results.every(({ status }) => status === 'fulfilled');
}
