import { isUnreferenced } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import { isToBeEmptied } from '@azimuth/placement';
import type { DiskId, PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { fenceLateWriters } from '../shards/fence-group';
import { listGroup, readableDisks } from '../shards/group-listing';
import type { ListedBlob } from '../shards/group-listing';
import { moveBlob, targetGroup } from '../shards/move-blob';

const COPIES_IN_PARALLEL = 8;

/**
 * Copies the blobs of sealed one-zone groups into other groups: first choice is the same zone, then
 * another zone, then groups that are spread over the zones. The slots of such a group cannot leave
 * the zone one by one, so the blobs must move. `retireGroups` removes a group when it is empty.
 */
export async function emptyGroups(context: CuratorContext, retries: RetrySchedule): Promise<void> {
  for (const group of context.view.map().groups.values()) {
    if (!isToBeEmptied(group) || group.interim === 'emptied') continue;
    const readable = readableDisks(context.view.map(), group.slots);
    if (readable.length < group.profile.k) continue;
    // If a disk cannot be listed, continue with the other groups.
    await emptyGroup(context, group, { readable, retries }).catch((error: unknown) => {
      context.signal.throwIfAborted();
      context.logger.info(
        { pgId: group.pgId, error },
        'cannot empty a placement group yet; will retry',
      );
    });
  }
}

async function emptyGroup(
  context: CuratorContext,
  group: PlacementGroup,
  { readable, retries }: { readonly readable: readonly DiskId[]; readonly retries: RetrySchedule },
): Promise<void> {
  let moved = 0;
  for await (const page of listGroup(context, group, readable)) {
    moved += await emptyPage(context, group, page, retries);
  }
  if (moved > 0)
    context.logger.info({ pgId: group.pgId, moved }, 'moved blobs out of a placement group');
  if (group.interim !== undefined) await confirmEmptied(context, group);
}

/**
 * Records that an interim group no longer limits what the cluster survives. The group itself stays
 * until its garbage is collected.
 */
async function confirmEmptied(context: CuratorContext, group: PlacementGroup): Promise<void> {
  if (readableDisks(context.view.map(), group.slots).length < group.slots.length) return;
  await fenceLateWriters(context, group);
  for await (const page of listGroup(context, group, group.slots)) {
    const resolved = await resolveBlobs(context, page);
    if (!page.every(({ blob }) => isUnreferenced(resolved, blob.blobId))) return;
  }
  await context.metadata.root('ConfirmEmptied', { pgId: group.pgId }, { signal: context.signal });
}

/** @returns how many blobs have moved. */
async function emptyPage(
  context: CuratorContext,
  group: PlacementGroup,
  page: readonly ListedBlob[],
  retries: RetrySchedule,
): Promise<number> {
  const due = page.filter(({ blob }) => retries.isDue(blob.blobId));
  const resolved = await resolveBlobs(context, due);
  const moves = await mapLimited(due, COPIES_IN_PARALLEL, async ({ blob: { blobId } }) => {
    const blob = resolved.get(blobId)?.blob;
    if (blob === undefined || blob.pgId !== group.pgId) return false;
    context.signal.throwIfAborted();
    const target = targetGroup(context, blob, group.zone);
    if (target === null) return false;
    try {
      return await moveBlob(context, indexGroupOfBlob(context, blobId), blob, target);
    } catch (error) {
      context.signal.throwIfAborted();
      retries.postpone(blobId);
      context.logger.warn(
        { pgId: group.pgId, blobId, error },
        'cannot move a blob out of its placement group yet; will retry',
      );
      return false;
    }
  });
  return moves.filter((isMoved) => isMoved).length;
}
