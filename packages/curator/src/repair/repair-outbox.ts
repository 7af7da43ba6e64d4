import { indexGroupsOf, isUnreferenced } from '@azimuth/cluster-client';
import { groupBy, hasCode, isBug, mapLimited } from '@azimuth/common';
import { isDiskWritable, isLostInZone, isToBeEmptied } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

import { forEachIndexGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';
import { acknowledge, isOurs, outboxPages, resolveBlobs } from '../outbox';
import type { RetrySchedule } from '../schedules/retry-schedule';
import { LEVEL_UNREADABLE, riskLevel } from '../schedules/risk-level';
import { RiskQueue } from '../schedules/risk-queue';
import { attributesOf } from '../shards/blob-shards';
import { rebuildShards } from '../shards/rebuild-shards';

const REPAIRS_IN_PARALLEL = 8;
/** Capacity of the repair queue for one scan. On overflow, the highest-risk entries are kept. */
const QUEUE_ENTRIES_MAX = 20_000;
const CHUNK_ENTRIES = 200;
/** How many failed repairs are retried after each batch of new ones, so that neither starves. */
const RETRIES_ENTRIES = 50;
/** How often the repair queues are reread, because more urgent entries may have arrived. */
const ROUND_MS = 30_000;
/**
 * Minimum time budget of a repair round, per backlog entry. Each round rereads the whole backlog,
 * at about a tenth of this per entry, so most of the time is left for repairing.
 */
const ROUND_MS_PER_ENTRY = 0.2;
const REST_MS_MIN = 1_000;
const REST_MS_MAX = 5 * 60_000;

interface QueuedEntry extends OutboxEntry {
  readonly indexGroup: string;
}

/**
 * Rebuilds the shards in all repair queues, most endangered blobs first. A blob leaves its queue
 * only when all its queued shards are verified on their assigned disks (R3). Shards on unreachable
 * disks wait. Retries of failed repairs alternate with new repairs, so as not to starve them.
 */
export async function repairOutbox(
  context: CuratorContext,
  retries: RetrySchedule,
  queueEntriesMax = QUEUE_ENTRIES_MAX,
): Promise<void> {
  const { clock, view, signal } = context;
  const { version } = view.map();
  const { fresh, failed, entries, responded } = await readRepairs(
    context,
    retries,
    queueEntriesMax,
  );
  const paidMs = clock.monotonicMs() + entries * ROUND_MS_PER_ENTRY;
  const endMs = Math.max(paidMs, clock.monotonicMs() + ROUND_MS);
  const queued = interleave(fresh.drain(CHUNK_ENTRIES), failed.drain(RETRIES_ENTRIES));
  for (const chunks of [queued, overflow(context, responded, retries, fresh.droppedLevel)]) {
    for await (const chunk of chunks) {
      await repairChunk(context, chunk, retries);
      if (clock.monotonicMs() > endMs) return;
    }
  }
  // Most remaining repairs wait for a disk that is down. Rereading them is costly, so sleep out
  // this round's time budget (until `paidMs`), unless the cluster map changes.
  const restMs = Math.min(paidMs - clock.monotonicMs(), REST_MS_MAX);
  if (restMs >= REST_MS_MIN && fresh.droppedLevel === null && view.map().version === version)
    await view.waitForChange(restMs, signal);
}

/**
 * Counts the repair backlog, and returns the entries that this curator can repair now. If an index
 * group fails, the others are still repaired, and the last complete count stays published.
 */
export async function readRepairs(
  context: CuratorContext,
  retries: RetrySchedule,
  queueEntriesMax = QUEUE_ENTRIES_MAX,
) {
  const map = context.view.map();
  const backlog = context.progress.beginBacklog();
  const makeQueue = (): RiskQueue<QueuedEntry> =>
    new RiskQueue(queueEntriesMax, ({ createdMs }) => createdMs);
  const [fresh, failed] = [makeQueue(), makeQueue()];
  let entries = 0;
  const add = (page: readonly QueuedEntry[]): void => {
    entries += page.length;
    for (const entry of page) {
      const { blob, shardIndexes } = entry;
      const level = riskLevel(map, entry);
      const lossesLeft = level === LEVEL_UNREADABLE ? 0 : level;
      const { shardSizeBytes } = attributesOf(blob);
      backlog.add(blob.pgId, lossesLeft, shardIndexes.length, shardSizeBytes);
      if (!isOurs(context, entry) || !retries.isDue(entry.id) || !canProgress(map, entry)) continue;
      (retries.isPostponed(entry.id) ? failed : fresh).add(entry, level);
    }
  };
  const responded: string[] = [];
  try {
    await forEachIndexGroup(context, async (indexGroup) => {
      for await (const page of repairPages(context, [indexGroup])) add(page);
      responded.push(indexGroup);
    });
  } catch (error) {
    if (responded.length === 0 || isBug(error) || context.signal.aborted) throw error;
    context.logger.warn({ error }, 'cannot read the repairs of an index group; the others go on');
  }
  const unavailable = indexGroupsOf(map).filter((indexGroup) => !responded.includes(indexGroup));
  context.progress.setBacklog(backlog, unavailable);
  return { fresh, failed, entries, responded };
}

/** Reads queued repairs that did not fit in memory, if the blob survives ≤ `level` node losses. */
async function* overflow(
  context: CuratorContext,
  indexGroups: readonly string[],
  retries: RetrySchedule,
  level: number | null,
): AsyncGenerator<readonly QueuedEntry[]> {
  if (level === null) return;
  for await (const page of repairPages(context, indexGroups)) {
    const map = context.view.map();
    yield page.filter(
      (entry) =>
        isOurs(context, entry) &&
        !retries.isPostponed(entry.id) &&
        canProgress(map, entry) &&
        riskLevel(map, entry) <= level,
    );
  }
}

async function* repairPages(
  context: CuratorContext,
  indexGroups: readonly string[],
): AsyncGenerator<readonly QueuedEntry[]> {
  for (const indexGroup of indexGroups) {
    for await (const page of outboxPages(context, indexGroup, 'repair'))
      yield page.map((entry) => ({ ...entry, indexGroup }));
  }
}

function* interleave<T>(first: Iterator<T>, second: Iterator<T>): Generator<T> {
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
 * True if a queued repair is worth trying: one of its shards has a writable disk, or its placement
 * group is being evacuated. In the second case the blob may have moved already, and the obsolete
 * repair must be dequeued before the group can be removed.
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
  if (group === undefined || !isOurs(context, entry)) return;
  const targets = entry.shardIndexes
    .map((shardIndex) => ({ shardIndex, diskId: group.slots[shardIndex] ?? '' }))
    .filter(({ diskId }) => isDiskWritable(map, diskId));
  try {
    const proven = await rebuildShards(context, entry.blob, group, targets);
    if (
      entry.shardIndexes.every((index) => proven.has(index)) &&
      isPlacementStable(context, group, entry)
    ) {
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
 * True if no shard slot has changed disks since `group` was read, and none that `entry` repairs is
 * being backfilled. Otherwise the rebuilt shard may be missing from the slot's new disk.
 */
function isPlacementStable(
  context: CuratorContext,
  group: PlacementGroup,
  entry: OutboxEntry,
): boolean {
  const now = context.view.map().groups.get(group.pgId);
  const isMoving = now?.backfill != null && entry.shardIndexes.includes(now.backfill.slot);
  return !isMoving && now?.slots.every((diskId, slot) => diskId === group.slots[slot]) === true;
}
