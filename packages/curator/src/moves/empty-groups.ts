import { needsProtection } from '@azimuth/cluster-client';
import { addTo, mapLimited } from '@azimuth/common';
import { isToBeEmptied } from '@azimuth/placement';
import type { DiskId, PlacementGroup } from '@azimuth/placement';

import { ownsGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { fenceLateWriters } from '../shards/fence-group';
import { listGroup, readableDisks } from '../shards/group-listing';
import type { BlobSpan, ListedBlob } from '../shards/group-listing';
import { moveBlob, targetGroup } from '../shards/move-blob';
import { reportUnlistedBlobs } from './unlisted-blobs';

const COPIES_IN_PARALLEL = 8;

/**
 * Moves all blobs out of sealed single-zone placement groups, whose shards cannot leave the zone
 * one by one. Prefers target groups in the same zone, then in another zone, then multi-zone groups.
 */
export async function emptyGroups(context: CuratorContext, retries: RetrySchedule): Promise<void> {
  for (const group of context.view.map().groups.values()) {
    if (!isToBeEmptied(group) || group.interim === 'emptied' || !ownsGroup(context, group))
      continue;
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

interface Departure {
  readonly readable: readonly DiskId[];
  readonly retries: RetrySchedule;
  /** Checked before each page of blobs. True stops the evacuation for now. */
  readonly mustWait?: () => boolean;
  /** True for a disk that blobs must not be moved to. */
  readonly isAvoided?: (diskId: DiskId) => boolean;
}

async function emptyGroup(
  context: CuratorContext,
  group: PlacementGroup,
  departure: Departure,
): Promise<void> {
  await moveBlobsOut(context, group, departure);
  if (group.interim !== undefined) await confirmEmptied(context, group, departure.retries);
}

/** Moves blobs to other placement groups. Returns how many that it saw may still be live here. */
export async function moveBlobsOut(
  context: CuratorContext,
  group: PlacementGroup,
  departure: Departure,
  span?: BlobSpan,
): Promise<number> {
  const outcomes = new Map<Outcome, number>();
  for await (const page of listGroup(context, group, departure.readable, span)) {
    // This loop can take hours, so stop if another curator took over or the caller wants a pause.
    if (!ownsGroup(context, group) || departure.mustWait?.() === true) return page.length;
    for (const outcome of await emptyPage(context, group, page, departure))
      addTo(outcomes, outcome);
  }
  const moved = outcomes.get('moved') ?? 0;
  if (moved > 0)
    context.logger.info({ pgId: group.pgId, moved }, 'moved blobs out of a placement group');
  return outcomes.get('left') ?? 0;
}

type Outcome = 'moved' | 'unreferenced' | 'left';

/**
 * Marks `group`, created when the cluster had only one zone, as emptied once it has no live blobs.
 * Until then, the cluster counts as having data that would not survive the loss of that zone.
 */
async function confirmEmptied(
  context: CuratorContext,
  group: PlacementGroup,
  retries: RetrySchedule,
): Promise<void> {
  const retryId = `group ${group.pgId}`;
  if (!retries.isDue(retryId)) return;
  if (readableDisks(context.view.map(), group.slots).length < group.slots.length) return;
  await fenceLateWriters(context, group);
  for await (const page of listGroup(context, group, group.slots)) {
    const resolved = await resolveBlobs(context, page);
    if (page.some(({ blob }) => needsProtection(resolved, blob.blobId))) return;
  }
  if ((await reportUnlistedBlobs(context, group)) > 0) retries.postpone(retryId);
  else
    await context.metadata.root('ConfirmEmptied', { pgId: group.pgId }, { signal: context.signal });
}

async function emptyPage(
  context: CuratorContext,
  group: PlacementGroup,
  page: readonly ListedBlob[],
  { retries, isAvoided }: Departure,
): Promise<Outcome[]> {
  const due = page.filter(({ blob }) => retries.isDue(blob.blobId));
  const resolved = await resolveBlobs(context, due);
  return mapLimited(page, COPIES_IN_PARALLEL, async ({ blob: { blobId } }): Promise<Outcome> => {
    if (!needsProtection(resolved, blobId)) return 'unreferenced';
    const blob = resolved.get(blobId)?.blob;
    if (blob === undefined) return 'left';
    if (blob.pgId !== group.pgId) return 'unreferenced';
    context.signal.throwIfAborted();
    const target = targetGroup(context, blob, group.zone, isAvoided);
    if (target === null) return 'left';
    try {
      const isMoved = await moveBlob(context, indexGroupOfBlob(context, blobId), blob, target);
      return isMoved ? 'moved' : 'left';
    } catch (error) {
      context.signal.throwIfAborted();
      retries.postpone(blobId);
      context.logger.warn(
        { pgId: group.pgId, blobId, error },
        'cannot move a blob out of its placement group yet; will retry',
      );
      return 'left';
    }
  });
}
