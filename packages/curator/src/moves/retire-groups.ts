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
 * A group is looked at again after this share of its least age. Thousands can wait for weeks,
 * during a change of the profile.
 */
const RECHECK_SHARE = 1 / 100;

/**
 * Remembers how long this curator has seen each group sealed without interruption. The view creates
 * a new object for every change of a group. So the time starts again for a group that an outage
 * brought back into use between two calls. It also starts again when the whole view was reloaded,
 * which only delays the removal.
 */
export class SealedGroups {
  /** By the monotonic clock. */
  readonly #due = new Map<number, { readonly group: PlacementGroup; dueMs: number }>();

  /** Groups to remove that have been sealed for long enough, and were not returned just now. */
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
      // A shorter time is enough for one-zone groups: a gateway never acknowledges a write to such
      // a group when it knows that the group is being emptied.
      const ageMinMs = group.zone === undefined ? sealedAgeMinMs : leavingAgeMinMs;
      const entry = getOrAdd(this.#due, group.pgId, () => ({ group, dueMs: nowMs + ageMinMs }));
      if (nowMs <= entry.dueMs) return false;
      entry.dueMs = nowMs + RECHECK_SHARE * ageMinMs;
      return true;
    });
  }
}

/**
 * Removes the reduced, superseded and one-zone groups that are empty. After the removal, a blob of
 * the group could never be read again. So a group is removed only if it has been sealed so long
 * that no commit can refer to its blobs, all its disks have listed no shards, and no outbox entry
 * refers to it. These checks are valid only for the group as it was then, so a group that changed
 * meanwhile is kept.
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
 * Tells whether the group has no shards left. An unreachable disk may return with shards, so the
 * group normally waits until backfill has moved that slot. A one-zone group may have no other disk
 * for the slot. There, up to k disks that will not return may be missing: a write with only k
 * shards is never acknowledged, so every acknowledged blob also has a shard on another disk. This
 * does not hold for a group with a single disk.
 */
async function isEmpty(context: CuratorContext, group: PlacementGroup): Promise<boolean> {
  const map = context.view.map();
  const disks = disksOfGroup(group);
  const readable = readableDisks(map, disks);
  const silent = disks.filter((diskId) => !readable.includes(diskId));
  const isProven =
    silent.length === 0 ||
    (isToBeEmptied(group) &&
      (readable.length > 0 || group.interim === 'emptied') &&
      silent.length <= group.profile.k &&
      silent.every((diskId) => isGivenUp(map, diskId)));
  if (!isProven) return false;
  if (mayLeaveGarbage(map, group)) return true;
  for (const diskId of readable) if (await mayHaveShards(context, group, diskId)) return false;
  return true;
}

/**
 * True for an emptied group with a fenced disk. That disk cannot delete the garbage, and the group
 * would keep it in the cluster for as long as backups hold the garbage. The search for strays
 * collects the shards on the other disks, and respects the same holds.
 */
function mayLeaveGarbage({ disks }: ClusterMap, { interim, slots }: PlacementGroup): boolean {
  return interim === 'emptied' && slots.some((diskId) => disks.get(diskId)?.state === 'fenced');
}

/** True also for a disk that fails, so that it keeps no other group. */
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

/** Reads the outboxes. The returned function tells whether an entry there needs a group. */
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
