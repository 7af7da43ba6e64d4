import { getOrAdd } from '@azimuth/common';
import { isGivenUp, isRemovable, isToBeEmptied } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';
import { OUTBOX_KIND_NAMES } from '@azimuth/records';

import { indexGroups, isCurrent } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { outboxPages } from '../outbox';
import { readableNodeOf } from '../shards/blob-shards';
import { fenceLateWriters } from '../shards/fence-group';
import { disksOfGroup, readableDisks } from '../shards/group-listing';
import { reportUnlistedBlobs } from './unlisted-blobs';

/**
 * A placement group must be closed to writes for a minimum time before it is removed. Removal is
 * then retried at this fraction of that time, to limit the load when thousands are waiting.
 */
const RECHECK_SHARE = 1 / 100;

/**
 * Tracks how long each placement group has been sealed (closed to writes), to tell when it may be
 * removed. Any change to the group restarts its timer, as it may have been reopened in between.
 */
export class SealedGroups {
  /** By `pgId`, when to check the group for removal, on the monotonic clock. */
  readonly #due = new Map<number, { readonly group: PlacementGroup; dueMs: number }>();

  /** Returns the placement groups closed to writes for long enough to try removing them now. */
  due(context: CuratorContext): readonly PlacementGroup[] {
    const nowMs = context.clock.monotonicMs();
    const map = context.view.map();
    const { groups } = map;
    for (const [pgId, { group }] of this.#due) {
      if (groups.get(pgId) !== group) this.#due.delete(pgId);
    }
    const { sealedAgeMinMs, leavingAgeMinMs } = context.settings;
    return [...groups.values()].filter((group) => {
      if (group.backfill !== null || !isRemovable(map, group)) return false;
      // Wait for in-flight writes to commit. A placement group confined to one `zone` gets the
      // shorter wait, as gateways stop acknowledging writes to it once they see it being emptied.
      const ageMinMs = group.zone === undefined ? sealedAgeMinMs : leavingAgeMinMs;
      const entry = getOrAdd(this.#due, group.pgId, () => ({ group, dueMs: nowMs + ageMinMs }));
      if (nowMs <= entry.dueMs) return false;
      entry.dueMs = nowMs + RECHECK_SHARE * ageMinMs;
      return true;
    });
  }
}

/**
 * Removes empty placement groups that are no longer needed. A removed group's blobs could never be
 * read again. So it must have been closed to writes so long that no upload can still commit, its
 * disks must list no shards, and no queued background work may refer to it. A group that changed
 * during these checks is kept.
 */
export async function retireGroups(context: CuratorContext, sealed: SealedGroups): Promise<void> {
  const empty: PlacementGroup[] = [];
  for (const group of sealed.due(context)) if (await isEmpty(context, group)) empty.push(group);
  if (empty.length === 0) return;
  const isInOutbox = await outboxTest(context);
  for (const group of empty.filter((each) => !isInOutbox(each))) {
    if (group.zone !== undefined) await fenceLateWriters(context, group);
    if (!(await isEmpty(context, group))) continue;
    if (group.interim !== 'emptied' && (await reportUnlistedBlobs(context, group)) > 0) continue;
    if (!isCurrent(context, group)) continue;
    await context.metadata.root('RemoveGroup', { pgId: group.pgId }, { signal: context.signal });
    context.logger.info({ pgId: group.pgId }, 'removed an empty placement group');
  }
}

/**
 * True if the placement group has no shards left. Normally all its disks must be readable, since an
 * unreachable one may return with shards. But a group confined to one zone may have no spare to
 * replace a dead disk, so up to k permanently lost disks are ignored (k = data shards per blob).
 * That is safe: in a group of several disks, every acknowledged blob is on more than k of them, so
 * a readable one lists it.
 */
async function isEmpty(context: CuratorContext, group: PlacementGroup): Promise<boolean> {
  const map = context.view.map();
  const disks = disksOfGroup(group);
  const readable = readableDisks(map, disks);
  const unreachable = disks.filter((diskId) => !readable.includes(diskId));
  const isProven =
    unreachable.length === 0 ||
    (isToBeEmptied(group) &&
      (readable.length > 0 || group.interim === 'emptied') &&
      unreachable.length <= group.profile.k &&
      unreachable.every((diskId) => isGivenUp(map, diskId)));
  if (!isProven) return false;
  if (mayLeaveGarbage(map, group)) return true;
  for (const diskId of readable) if (await mayHaveShards(context, group, diskId)) return false;
  return true;
}

/**
 * True if a placement group whose live blobs have all moved may be removed with garbage left on it.
 * That is allowed if one of its disks is fenced (read-only after an I/O error), since that disk can
 * never delete its shards. A later job cleans the other disks, once no backup needs their shards.
 */
function mayLeaveGarbage({ disks }: ClusterMap, { interim, slots }: PlacementGroup): boolean {
  return interim === 'emptied' && slots.some((diskId) => disks.get(diskId)?.state === 'fenced');
}

/** True if the disk lists shards of the placement group, or cannot be listed. */
async function mayHaveShards(
  { storage, view, logger, signal }: CuratorContext,
  { pgId }: PlacementGroup,
  diskId: string,
): Promise<boolean> {
  const node = readableNodeOf(view.map(), diskId);
  if (node === null) return true;
  try {
    const query = { diskId, pgId, afterBlobId: null, limit: 1 };
    const { shards, isTruncated } = await storage.listShards(node, query, signal);
    return shards.length > 0 || isTruncated;
  } catch (error) {
    signal.throwIfAborted();
    logger.info({ pgId, diskId, error }, 'cannot tell whether a placement group is empty');
    return true;
  }
}

/** Returns a predicate: does queued work, such as repair or deletion, need a placement group? */
async function outboxTest(context: CuratorContext): Promise<(group: PlacementGroup) => boolean> {
  const [withGarbage, withWork] = [new Set<number>(), new Set<number>()];
  for (const indexGroup of indexGroups(context)) {
    for (const kind of OUTBOX_KIND_NAMES) {
      for await (const entries of outboxPages(context, indexGroup, kind)) {
        for (const { blob } of entries)
          (kind === 'garbage' ? withGarbage : withWork).add(blob.pgId);
      }
    }
  }
  return (group) =>
    withWork.has(group.pgId) ||
    (withGarbage.has(group.pgId) && !mayLeaveGarbage(context.view.map(), group));
}
