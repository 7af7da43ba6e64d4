import { isUnreferenced } from '@azimuth/cluster-client';
import type { Resolution } from '@azimuth/cluster-client';
import { required, StoreError } from '@azimuth/common';
import { leavingIntent } from '@azimuth/placement';
import type { BlobId, DiskId, PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';
import { isDeletionHeld, isPaused } from '@azimuth/runtime';

import { isCurrent } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import { addressOf, readableNodeOf } from '../shards/blob-shards';
import { disksOfGroup, lastMsOf, listGroup, readableDisks } from '../shards/group-listing';
import type { GroupSlots, ListedBlob } from '../shards/group-listing';
import { restoreMisplacedShards, shardKey } from '../shards/stray-shards';
import type { DiskPage } from '../shards/stray-shards';
import { withWitnesses } from './collect-orphans';

const POLL_INTERVAL_MS = 3_600_000;
/** Delay before rechecking misplaced shards that could not be deleted. */
const REVISIT_MS = 24 * 3_600_000;

interface Visit {
  /** Inputs of the last stray shard search, such as node incarnation. A change reruns it. */
  readonly state: string;
  readonly nextMs: number;
}

/**
 * Finds stray shards: those on a disk that is not assigned to their placement group. Queries each
 * disk after its node restarts, and every hour or `orphanIntervalMs`, whichever is shorter.
 */
export class StraySearch {
  readonly #disks = new Map<DiskId, Visit & { readonly groups: ReadonlyMap<number, Visit> }>();

  async run(context: CuratorContext): Promise<void> {
    const { view, holds, logger, signal } = context;
    const map = view.map();
    for (const group of map.groups.values()) holds.placedSinceMs(group, context.leaderNowMs());
    for (const diskId of this.#disks.keys()) if (!map.disks.has(diskId)) this.#disks.delete(diskId);
    for (const diskId of map.disks.keys()) {
      await this.#search(context, diskId).catch((error: unknown) => {
        signal.throwIfAborted();
        logger.info({ diskId, error }, 'cannot collect the strays of a disk yet; will retry');
      });
    }
  }

  async #search(context: CuratorContext, diskId: DiskId): Promise<void> {
    const { view, control, clock, signal } = context;
    const nowMs = clock.monotonicMs();
    const after = (delayMs: number): number =>
      nowMs + Math.min(delayMs, context.settings.orphanIntervalMs);
    const isDue = (last: Visit | undefined, state: string): boolean =>
      last?.state !== state || nowMs >= last.nextMs;
    const node = readableNodeOf(view.map(), diskId);
    if (node === null || leavingIntent(view.map(), diskId) !== null) return;
    const known = this.#disks.get(diskId);
    if (!isDue(known, node.incarnation)) return;
    const groups = new Map<number, Visit>();
    for (const pgId of await control.listGroups(node, diskId, signal)) {
      const group = view.map().groups.get(pgId);
      if (group !== undefined && disksOfGroup(group).includes(diskId)) continue;
      const { slots, isHeld } =
        group === undefined
          ? { slots: [], isHeld: areLeftoversHeld(context, pgId) }
          : { slots: group.slots, isHeld: areStraysHeld(context, group) };
      const state = [node.incarnation, isHeld, ...readableDisks(view.map(), slots)].join();
      let visit = known?.groups.get(pgId);
      if (visit === undefined || isDue(visit, state)) {
        if (group !== undefined) await collectStrays(context, group, diskId);
        else if (!isHeld) await collectLeftovers(context, pgId, diskId);
        visit = { state, nextMs: isHeld ? Infinity : after(REVISIT_MS) };
      }
      groups.set(pgId, visit);
    }
    this.#disks.set(diskId, { state: node.incarnation, nextMs: after(POLL_INTERVAL_MS), groups });
  }
}

/**
 * True if the shards of a placement group absent from the map must not be deleted now. Whatever
 * protects the old copies of moved shards protects them. So does a pause of orphan deletion,
 * because they may be a blob's only copies.
 */
function areLeftoversHeld(context: CuratorContext, pgId: number): boolean {
  const { view, clock } = context;
  return areStraysHeld(context, { pgId, slots: [] }) || isPaused(view, 'orphans', clock.wallMs());
}

function areStraysHeld(context: CuratorContext, group: GroupSlots): boolean {
  const { view, holds } = context;
  const placedSinceMs = holds.placedSinceMs(group, context.leaderNowMs());
  return isDeletionHeld(view) || holds.keepsStrays(placedSinceMs);
}

/**
 * Deletes strays: shards left on their old disk after a move. Readers use only the disk that the
 * cluster map assigns. A stray is deleted only in one of two cases:
 * - A linearizable read finds a reference to the blob, and the assigned disk has just verified the
 *   same shard.
 * - Nothing references the blob, a majority of the replicas confirms this, the blob is too old to
 *   be committed, and the assigned disk does not have the shard either.
 *
 * A live shard that the assigned disk lacks is copied there. Disks being removed are skipped.
 * Nothing is deleted while a retained backup may predate the move.
 */
export async function collectStrays(
  context: CuratorContext,
  group: PlacementGroup,
  diskId: DiskId,
): Promise<void> {
  for await (const all of listGroup(context, group, [diskId])) {
    if (!isCurrent(context, group)) throw new StoreError('UNAVAILABLE', { pgId: group.pgId });
    // While these misplaced shards must not be deleted, for example because a backup needs them,
    // handle only those that must be copied to their assigned disk.
    const page = areStraysHeld(context, group)
      ? await missingOnSlotDisks(context, group, all)
      : all;
    await collectPage(context, group, { diskId, page });
  }
}

/**
 * Deletes a disk's shards of a placement group that is absent from the cluster map. They may still
 * be needed: the group may be newer than our map, or forgotten by a disaster recovery. So this
 * deletes only unreferenced blobs whose upload is past the deadline for committing them.
 */
async function collectLeftovers(
  context: CuratorContext,
  pgId: number,
  diskId: DiskId,
): Promise<void> {
  const { view, throttle, logger, signal } = context;
  logger.info({ pgId, diskId }, 'collecting the shards of a placement group that the map lacks');
  for await (const page of listGroup(context, { pgId, slots: [] }, [diskId])) {
    const resolved = await throttle.run(() => resolveBlobs(context, page), signal);
    for (const { blob, found } of await deadBlobs(context, page, resolved)) {
      if (view.map().groups.has(pgId)) return;
      // Throw rather than return, so that this disk is retried once deletion is allowed again.
      if (areLeftoversHeld(context, pgId)) throw new StoreError('UNAVAILABLE', { pgId });
      for (const { shardIndex } of found)
        await deleteStray(context, diskId, blob.blobId, shardIndex);
    }
  }
}

/** Returns blobs too old for an upload to commit, if a quorum confirms they are unreferenced. */
function deadBlobs(
  context: CuratorContext,
  page: readonly ListedBlob[],
  resolved: ReadonlyMap<string, Resolution>,
): Promise<readonly ListedBlob[]> {
  const old = page.filter(
    ({ blob: { blobId } }) =>
      isUnreferenced(resolved, blobId) &&
      context.trustedNowMs() - createdMsOfBlob(blobId) > context.settings.orphanAgeMinMs,
  );
  return withWitnesses(context, old);
}

/** Returns the blobs with a shard in `page` that is missing from the disk where it belongs. */
async function missingOnSlotDisks(
  context: CuratorContext,
  group: PlacementGroup,
  page: readonly ListedBlob[],
): Promise<readonly ListedBlob[]> {
  const slots = new Set(page.flatMap(({ found }) => found.map(({ shardIndex }) => shardIndex)));
  const disks = group.slots.filter((_, slot) => slots.has(slot));
  const fromMs = createdMsOfBlob(required(page[0], 'blob of a page').blob.blobId);
  const span = { fromMs, untilMs: lastMsOf(page) + 1 };
  const lacking = new Map(page.map((listed) => [listed.blob.blobId, listed]));
  const readable = readableDisks(context.view.map(), disks);
  for await (const onSlots of listGroup(context, group, readable, span)) {
    for (const { blob, present } of onSlots) {
      const found = lacking.get(blob.blobId)?.found ?? [];
      if (found.every(({ shardIndex }) => present.has(shardIndex))) lacking.delete(blob.blobId);
    }
  }
  return [...lacking.values()];
}

async function collectPage(
  context: CuratorContext,
  group: PlacementGroup,
  { diskId, page }: DiskPage,
): Promise<void> {
  const { resolved, slotVerdicts } = await restoreMisplacedShards(context, group, { diskId, page });
  // Deletion may be suspended, as after a metadata restore. `restoreMisplacedShards` must run even
  // then, because the restored cluster map may expect shards on disks that they have since left.
  if (areStraysHeld(context, group)) return;
  const dead = new Set((await deadBlobs(context, page, resolved)).map(({ blob }) => blob.blobId));
  const strays = page.flatMap(({ blob: { blobId }, found }) => {
    const isDead = dead.has(blobId);
    const isLive = resolved.get(blobId)?.blob.pgId === group.pgId;
    return found
      .map(({ shardIndex }) => ({ blobId, shardIndex }))
      .filter((shard) => {
        const verdict = slotVerdicts.get(shardKey(shard));
        return (isLive && verdict === 'intact') || (isDead && verdict === 'absent');
      });
  });
  for (const { blobId, shardIndex } of strays) {
    // The shards were verified only for the placement in `group`. If that has changed, a shard slot
    // may have moved back to this disk, which then needs its shards again.
    if (!isCurrent(context, group)) return;
    await deleteStray(context, diskId, blobId, shardIndex);
  }
}

async function deleteStray(
  { view, throttle, storage, metrics, signal }: CuratorContext,
  diskId: DiskId,
  blobId: BlobId,
  shardIndex: number,
): Promise<void> {
  const address = addressOf(view.map(), diskId, blobId, shardIndex);
  if (address === null) return;
  await throttle.run(() => storage.deleteShard(address, signal), signal);
  metrics.straysDeleted.inc();
}
