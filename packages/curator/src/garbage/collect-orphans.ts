import { isUnreferenced } from '@azimuth/cluster-client';
import { groupBy, mapLimited } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import { BLOB_COMMIT_AGE_MAX_MS, createdMsOfBlob } from '@azimuth/records';
import type { BlobWitnesses } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob, resolveBlobs } from '../outbox';
import { dueChecks, runChecks } from '../schedules/group-checks';
import { addressOf } from '../shards/blob-shards';
import { disksOfGroup, lastMsOf, listGroup, readableDisks } from '../shards/group-listing';
import type { BlobSpan, ListedBlob } from '../shards/group-listing';

const DELETIONS_IN_PARALLEL = 4;
const CANDIDATES_MAX = 100_000;
const NEW_ORPHANS_INTERVAL_MS = 24 * 3_600_000;

interface Candidate {
  readonly pgId: number;
  /** When a scan first saw the blob unreferenced, on the monotonic clock. */
  readonly sinceMs: number;
}

/** Tracks how long blobs have been seen unreferenced. Losing an entry only delays a deletion. */
export class OrphanCandidates {
  readonly #seen = new Map<string, Candidate>();

  /** Records that a scan saw the blob unreferenced. Returns the time since a scan first did. */
  ageMs(blobId: string, pgId: number, nowMs: number): number {
    const known = this.#seen.get(blobId);
    if (known !== undefined) return nowMs - known.sinceMs;
    if (this.#seen.size < CANDIDATES_MAX) this.#seen.set(blobId, { pgId, sinceMs: nowMs });
    return 0;
  }

  all(): readonly (readonly [string, Candidate])[] {
    return [...this.#seen];
  }

  forget(blobId: string): void {
    this.#seen.delete(blobId);
  }
}

/**
 * Runs the due scans for unreferenced blobs. The frequent scan covers only new blobs, and can miss
 * some, for example while a disk is offline. So a rarer scan covers all blobs.
 */
export async function findOrphans(
  context: CuratorContext,
  candidates: OrphanCandidates,
): Promise<void> {
  const { orphanAgeMinMs, orphanIntervalMs } = context.settings;
  const kinds = [
    ['new-orphans', Math.min(NEW_ORPHANS_INTERVAL_MS, orphanIntervalMs)],
    ['orphans', orphanIntervalMs],
  ] as const;
  const due = await Promise.all(kinds.map(([kind, ms]) => dueChecks(context, [kind], ms)));
  const checks = due.flatMap((each) => each.checks);
  await runChecks(context, checks, 1, async (pass) => {
    const untilMs = Math.max(0, Math.floor(context.trustedNowMs() - orphanAgeMinMs));
    const span = { fromMs: pass.fromMs, untilMs };
    await collectOrphans(context, pass.group, candidates, { span, reached: pass.reached });
    await pass.finish(pass.kind === 'new-orphans' ? untilMs : 0);
  });
}

/** Rechecks the orphan candidates whose grace period has passed, without listing other blobs. */
export async function revisitOrphans(
  context: CuratorContext,
  candidates: OrphanCandidates,
): Promise<void> {
  const isInBackup = context.holds.blobTest();
  for (const [blobId, { pgId, sinceMs }] of candidates.all()) {
    const ageMs = context.clock.monotonicMs() - sinceMs;
    if (!hasWaited(context, isInBackup, blobId, ageMs)) continue;
    const group = context.view.map().groups.get(pgId);
    const fromMs = createdMsOfBlob(blobId);
    const span = { fromMs, untilMs: fromMs + 1 };
    if (group !== undefined) await collectOrphans(context, group, candidates, { span });
    candidates.forget(blobId);
  }
}

function hasWaited(
  context: CuratorContext,
  isInBackup: (blobId: string, unreferencedMs: number) => boolean,
  blobId: string,
  ageMs: number,
): boolean {
  if (isInBackup(blobId, context.leaderNowMs() - ageMs)) return false;
  return ageMs >= context.settings.garbageGraceMs;
}

/**
 * Deletes shards of uploads that were never committed. A blob is such an orphan only if:
 * - (a) By the leader's clock, its id is too old to be committed.
 * - (b) A linearizable read finds no reference.
 * - (c) A scan first saw it unreferenced at least one grace period ago. A just-deleted object's
 *   blob is unreferenced too, but must stay that long for reads in progress.
 * - (d) A majority of the metadata replicas finds no reference either, each on its own disk.
 * - (e) No retained backup from before that scan may reference it.
 *
 * Condition (d) is necessary because no committed record marks a blob as an orphan. We only know
 * that a record is absent, and one corrupt byte can hide a record on one replica without an error.
 * Any error ends the placement group's scan, because "unknown" must never count as "absent".
 */
export async function collectOrphans(
  context: CuratorContext,
  group: PlacementGroup,
  candidates: OrphanCandidates,
  part: { readonly span?: BlobSpan; readonly reached?: (fromMs: number) => Promise<void> } = {},
): Promise<number> {
  const disks = readableDisks(context.view.map(), disksOfGroup(group));
  let deleted = 0;
  for await (const page of listGroup(context, group, disks, part.span)) {
    const ageMinMs = context.settings.orphanAgeMinMs;
    const old = page.filter(
      ({ blob }) => context.trustedNowMs() - createdMsOfBlob(blob.blobId) > ageMinMs,
    );
    const resolved = await context.throttle.run(() => resolveBlobs(context, old), context.signal);
    const isInBackup = context.holds.blobTest();
    const suspected = old.filter(({ blob: { blobId } }) => {
      if (!isUnreferenced(resolved, blobId)) {
        candidates.forget(blobId);
        return false;
      }
      const ageMs = candidates.ageMs(blobId, group.pgId, context.clock.monotonicMs());
      return hasWaited(context, isInBackup, blobId, ageMs);
    });
    const orphans = await withWitnesses(context, suspected);
    await mapLimited(orphans, DELETIONS_IN_PARALLEL, async (orphan) => {
      await context.throttle.run(() => deleteFound(context, orphan), context.signal);
      candidates.forget(orphan.blob.blobId);
      deleted += 1;
    });
    await part.reached?.(lastMsOf(page));
  }
  context.metrics.blobsDeleted.inc({ reason: 'orphan' }, deleted);
  return deleted;
}

/** Returns the blobs that no metadata replica reports as referenced, if a majority confirms it. */
export async function withWitnesses(
  context: CuratorContext,
  suspected: readonly ListedBlob[],
): Promise<readonly ListedBlob[]> {
  const byGroup = groupBy(suspected, ({ blob }) => indexGroupOfBlob(context, blob.blobId));
  const proven: ListedBlob[] = [];
  for (const [indexGroup, listed] of byGroup) {
    const blobIds = listed.map(({ blob }) => blob.blobId);
    const response = await context.metadata.witnessBlobs(indexGroup, blobIds, {
      signal: context.signal,
    });
    proven.push(
      ...listed.filter(({ blob }, at) => isWitnessed(context, response, blob.blobId, at)),
    );
  }
  return proven;
}

function isWitnessed(
  { settings, logger }: CuratorContext,
  { nodeCount, witnesses }: BlobWitnesses,
  blobId: string,
  index: number,
): boolean {
  const commitAgeMs = Math.min(BLOB_COMMIT_AGE_MAX_MS, settings.orphanAgeMinMs);
  const holder = witnesses.find(({ isReferenced }) => isReferenced[index] === true);
  if (holder !== undefined) {
    logger.error(
      { blobId, nodeId: holder.nodeId },
      'a metadata replica lost the reference to a blob; keeping the blob',
    );
    return false;
  }
  const knowing = witnesses.filter(
    ({ isReferenced, appliedMs }) =>
      isReferenced[index] === false && appliedMs > createdMsOfBlob(blobId) + commitAgeMs,
  );
  return new Set(knowing.map(({ nodeId }) => nodeId)).size > nodeCount / 2;
}

/** Deletes only the listed shards. Shards on unreachable disks are found by a later scan. */
async function deleteFound(context: CuratorContext, orphan: ListedBlob): Promise<void> {
  const map = context.view.map();
  for (const { diskId, shardIndex } of orphan.found) {
    const address = addressOf(map, diskId, orphan.blob.blobId, shardIndex);
    if (address !== null) await context.storage.deleteShard(address, context.signal);
  }
}
