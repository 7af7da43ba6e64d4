import { isGivenUp, isRemovable, isToBeEmptied } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import { OUTBOX_KIND_NAMES } from '@azimuth/records';

import { indexGroups, isCurrent } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { outboxPages } from '../outbox';
import { fenceLateWriters } from '../shards/fence-group';
import { disksOfGroup, listGroup, readableDisks } from '../shards/group-listing';

/**
 * Remembers how long this curator has seen each group sealed without interruption. The view creates
 * a new object for every change of a group. So the time starts again for a group that an outage
 * brought back into use between two calls. It also starts again when the whole view was reloaded,
 * which only delays the removal.
 */
export class SealedGroups {
  readonly #since = new Map<number, { readonly group: PlacementGroup; readonly sinceMs: number }>();

  /** Groups to remove that have been sealed for long enough, by the monotonic clock. */
  old(context: CuratorContext): readonly PlacementGroup[] {
    const nowMs = context.clock.monotonicMs();
    const map = context.view.map();
    const { groups } = map;
    for (const [pgId, { group }] of this.#since) {
      if (groups.get(pgId) !== group) this.#since.delete(pgId);
    }
    const retired = [...groups.values()].filter(
      (group) => group.backfill === null && isRemovable(map, group),
    );
    for (const group of retired) {
      if (!this.#since.has(group.pgId)) this.#since.set(group.pgId, { group, sinceMs: nowMs });
    }
    const { sealedAgeMinMs, leavingAgeMinMs } = context.settings;
    return retired.filter(({ pgId, zone }) => {
      const sealedMs = nowMs - (this.#since.get(pgId)?.sinceMs ?? nowMs);
      // A shorter time is enough for one-zone groups: a gateway never acknowledges a write to such
      // a group when it knows that the group is being emptied.
      return sealedMs > (zone === undefined ? sealedAgeMinMs : leavingAgeMinMs);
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
  for (const group of sealed.old(context)) {
    if (!(await isEmpty(context, group)) || (await isInAnOutbox(context, group.pgId))) continue;
    if (group.zone !== undefined) {
      await fenceLateWriters(context, group);
      if (!(await isEmpty(context, group))) continue;
    }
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
  const first = await listGroup(context, group, readable).next();
  return first.done === true;
}

async function isInAnOutbox(context: CuratorContext, pgId: number): Promise<boolean> {
  for (const indexGroup of indexGroups(context)) {
    for (const kind of OUTBOX_KIND_NAMES) {
      for await (const entries of outboxPages(context, indexGroup, kind)) {
        if (entries.some(({ blob }) => blob.pgId === pgId)) return true;
      }
    }
  }
  return false;
}
