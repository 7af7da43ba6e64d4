import { isUnreferenced } from '@azimuth/clients';
import { groupBy, hasCode, mapLimited } from '@azimuth/common';
import { isDiskWritable, isLostInZone, isToBeEmptied } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

import { indexGroups } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { acknowledge, outboxPages, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { LEVEL_UNREADABLE, riskLevel } from '../schedules/risk-level';
import { RiskQueue } from '../schedules/risk-queue';
import { attributesOf } from '../shards/blob-shards';
import { rebuildShards } from '../shards/rebuild-shards';

const REPAIRS_IN_PARALLEL = 8;
/** Limit for one scan. If there are more entries, those with the highest risk are kept. */
const QUEUE_ENTRIES_MAX = 20_000;
const CHUNK_ENTRIES = 200;
/** Number of entries with earlier failures that follow each chunk of new entries. */
const RETRIES_ENTRIES = 50;
/** After this time the outboxes are read again, because more urgent entries may have arrived. */
const ROUND_MS = 30_000;

interface QueuedEntry extends OutboxEntry {
  readonly indexGroup: string;
}

/**
 * Processes the repair outboxes of all index groups. Rebuilds the shards of an entry, and
 * acknowledges the entry only when every listed shard is proven intact on the disk of its slot
 * (R3). Shards on unreachable disks wait. Blobs with the highest risk in the whole cluster come
 * first. Entries that failed before, for example all shards on a node that hangs, only get a
 * limited part of the work.
 */
export async function repairOutbox(context: CuratorContext, retries: RetrySchedule): Promise<void> {
  const { clock } = context;
  const { fresh, failed } = await readRepairs(context, retries);
  const endMs = clock.monotonicMs() + ROUND_MS;
  for (const chunk of inTurns(fresh.drain(CHUNK_ENTRIES), failed.drain(RETRIES_ENTRIES))) {
    await repairChunk(context, chunk, retries);
    if (clock.monotonicMs() > endMs) return;
  }
}

/** Counts the backlog, and returns the entries that can be repaired now. */
export async function readRepairs(context: CuratorContext, retries: RetrySchedule) {
  const map = context.view.map();
  const backlog = context.progress.beginBacklog();
  const makeQueue = (): RiskQueue<QueuedEntry> =>
    new RiskQueue(QUEUE_ENTRIES_MAX, ({ createdMs }) => createdMs);
  const [fresh, failed] = [makeQueue(), makeQueue()];
  for (const indexGroup of indexGroups(context)) {
    for await (const page of outboxPages(context, indexGroup, 'repair')) {
      for (const entry of page) {
        const { blob, shardIndexes } = entry;
        const level = riskLevel(map, entry);
        const lossesLeft = level === LEVEL_UNREADABLE ? 0 : level;
        const { shardSizeBytes } = attributesOf(blob);
        backlog.add(blob.pgId, lossesLeft, shardIndexes.length, shardSizeBytes);
        if (!retries.isDue(entry.id) || !canProgress(map, entry)) continue;
        (retries.isPostponed(entry.id) ? failed : fresh).add({ ...entry, indexGroup }, level);
      }
    }
  }
  context.progress.setBacklog(backlog);
  return { fresh, failed };
}

/** Alternates between the two iterators until both end. */
function* inTurns<T>(first: Iterator<T>, second: Iterator<T>): Generator<T> {
  for (;;) {
    const next = [first.next(), second.next()].filter(({ done }) => done !== true);
    if (next.length === 0) return;
    for (const { value } of next) yield value as T;
  }
}

async function repairChunk(
  context: CuratorContext,
  chunk: readonly QueuedEntry[],
  retries: RetrySchedule,
): Promise<void> {
  const resolved = await resolveBlobs(context, chunk);
  const isObsolete = ({ blob }: QueuedEntry): boolean => isUnreferenced(resolved, blob.blobId);
  const obsolete = groupBy(chunk.filter(isObsolete), ({ indexGroup }) => indexGroup);
  for (const [indexGroup, entries] of obsolete) await acknowledge(context, indexGroup, entries);
  const wanted = chunk.filter((entry) => !isObsolete(entry));
  await mapLimited(wanted, REPAIRS_IN_PARALLEL, (entry) => repairEntry(context, entry, retries));
}

/**
 * True if at least one listed shard has a writable disk now. Also true if the group is being
 * emptied, because the blob may already have moved to another group. Its entry must then be
 * acknowledged, or it would keep the old group forever. Pure.
 */
function canProgress(map: ClusterMap, entry: OutboxEntry): boolean {
  const group = map.groups.get(entry.blob.pgId);
  if (group === undefined) return false;
  if (isToBeEmptied(group) && !isLostInZone(map, group)) return true;
  return entry.shardIndexes.some((index) => isDiskWritable(map, group.slots[index] ?? ''));
}

async function repairEntry(
  context: CuratorContext,
  entry: QueuedEntry,
  retries: RetrySchedule,
): Promise<void> {
  context.signal.throwIfAborted();
  const map = context.view.map();
  const group = map.groups.get(entry.blob.pgId);
  if (group === undefined) return;
  const targets = entry.shardIndexes
    .map((shardIndex) => ({ shardIndex, diskId: group.slots[shardIndex] ?? '' }))
    .filter(({ diskId }) => isDiskWritable(map, diskId));
  try {
    const proven = await rebuildShards(context, entry.blob, group, targets);
    if (entry.shardIndexes.every((index) => proven.has(index)) && isAtRest(context, group, entry)) {
      await acknowledge(context, entry.indexGroup, [entry]);
      retries.forget(entry.id);
      return;
    }
  } catch (error) {
    if (hasCode(error, 'CANCELLED')) throw error;
    context.logger.warn(
      { blobId: entry.blob.blobId, error },
      'cannot repair a blob yet; will retry',
    );
  }
  retries.postpone(entry.id);
}

/**
 * Returns false if a slot has moved during the rebuild, because the new shard may be on its old
 * disk. Also returns false while a listed slot is moving, because the move may already have passed
 * this blob.
 */
function isAtRest(context: CuratorContext, group: PlacementGroup, entry: OutboxEntry): boolean {
  const now = context.view.map().groups.get(group.pgId);
  const isMoving = now?.backfill != null && entry.shardIndexes.includes(now.backfill.slot);
  return !isMoving && now?.slots.every((diskId, slot) => diskId === group.slots[slot]) === true;
}
