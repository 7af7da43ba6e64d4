import { inBatches, sumOf } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { PlacementGroup } from '@azimuth/placement';
import { createdMsOfBlob } from '@azimuth/records';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import { dueChecks, runChecks } from '../schedules/group-checks';
import type { CheckPass } from '../schedules/group-checks';
import { attributesOf, readableNodeOf } from '../shards/blob-shards';
import type { BlobShape } from '../shards/blob-shards';
import { ALL_BLOBS, lastMsOf, listGroup } from '../shards/group-listing';
import { recheckLost } from '../shards/recheck-lost';
import { reportMissing } from '../shards/report-missing';
import type { ShardVerdict } from '../storage-control';
import { findingsOf, reportReferenced } from './report-findings';

/** Shard bytes per verification call. The node reads them all before it responds. */
const VERIFY_BYTES_MAX = 64 * 1024 * 1024;
const VERIFY_SHARDS_MAX = 200;
const GROUPS_IN_PARALLEL = 4;
/** Corrupt shards to list per disk. Storage nodes remember no more than this for each disk. */
const FINDINGS_MAX = 10_000;
/** Maximum error of the gateway timestamp in a blob id: the clock skew that SigV4 tolerates. */
const GATEWAY_SKEW_MS = 15 * 60_000;

/**
 * Verifies placement groups after a disk outage, by reading back the shards written since it began.
 * Older shards are left to `reconcileGroups` and the scrubbers. A group starts once all its disks
 * are readable and no repair is pending. Bad shards are queued for repair, and read again in the
 * next run. A group stays unverified while the metadata of any of its blobs is unavailable.
 */
export async function verifyGroups(context: CuratorContext): Promise<void> {
  const { progress, metadata, signal } = context;
  if (!progress.isRestored) progress.restore(await metadata.queryRoot('GetRepair', {}, { signal }));
  const startMs = context.leaderNowMs();
  progress.clampVerification(startMs);
  const { checks, verificationRequestedMs } = await readUnverified(context);
  const ready = checks.filter(({ kind, pgId }) => kind === 'verify' && isReady(context, pgId));
  const wanted = ready.filter((check) => !progress.indexOutage.isDeferred(check));
  // True if an earlier run checked every placement group, but stopped before recording its end.
  const isCutOff = progress.verification?.finishedMs === null && checks.length === 0;
  if (wanted.length === 0 && !isCutOff) return;
  progress.beginVerification(ready.length, startMs, verificationRequestedMs);
  let partialGroups = checks.filter((check) => progress.indexOutage.isDeferred(check)).length;
  await runChecks(context, wanted, GROUPS_IN_PARALLEL, async (pass) => {
    await verifyGroup(context, pass);
    if (pass.isPartial) partialGroups += 1;
    else progress.groupDone();
  });
  await readUnverified(context);
  if (partialGroups > 0) return;
  progress.endVerification(context.leaderNowMs());
  const { blobs, shards, shardsMissing } = progress.verification ?? {};
  context.logger.info(
    { groups: wanted.length, blobs, shards, shardsMissing },
    'verification finished',
  );
}

async function readUnverified(context: CuratorContext) {
  const due = await dueChecks(context, ['reconcile', 'verify'], null);
  context.progress.setUnverified(due.checks.map(({ pgId }) => pgId));
  return due;
}

/** True if the placement group can be verified: readable, with no repair or backfill pending. */
function isReady({ progress, view }: CuratorContext, pgId: number): boolean {
  const map = view.map();
  const group = map.groups.get(pgId);
  return (
    !progress.awaitsRepair(pgId) &&
    group?.backfill === null &&
    group.slots.every((diskId) => isDiskReadable(map, diskId))
  );
}

function isUnchanged({ view }: CuratorContext, group: PlacementGroup): boolean {
  const now = view.map().groups.get(group.pgId);
  return now !== undefined && now.slots.every((diskId, slot) => diskId === group.slots[slot]);
}

async function verifyGroup(context: CuratorContext, pass: CheckPass): Promise<void> {
  const { group } = pass;
  const span = { ...ALL_BLOBS, fromMs: pass.fromMs };
  const newestMs = (): number => context.leaderNowMs() + GATEWAY_SKEW_MS;
  const untilMs = newestMs();
  // Skip blobs created during this scan, so that it ends. A blob dated in the future got its time
  // from a wrong clock and may be old, so include it.
  const isCovered = (createdMs: number): boolean => createdMs < untilMs || createdMs > newestMs();
  let { fromMs } = span;
  let isIntact = true;
  for await (const listed of listGroup(context, group, group.slots, span)) {
    const page = listed.filter(
      ({ blob: { blobId } }) => isCovered(createdMsOfBlob(blobId)) && !pass.skips(blobId),
    );
    if (page.length === 0) continue;
    const resolved = await resolveBlobs(context, page);
    const lost = await recheckLost(context, resolved);
    const blobs = page
      .filter(({ blob }) => resolved.get(blob.blobId) != null && !lost.has(blob.blobId))
      .map(({ blob }) => blob);
    const short = await verifyBlobs(context, group, blobs);
    const { shards: shardsMissing } = await reportMissing(context, group.pgId, short, 'verify');
    // A scan that skipped blobs will be repeated, so leave it out of the progress statistics.
    const count = pass.isPartial ? 0 : blobs.length;
    context.progress.counted({ blobs: count, shards: count * group.slots.length, shardsMissing });
    isIntact &&= shardsMissing === 0 && isUnchanged(context, group);
    if (isIntact) fromMs = lastMsOf(page);
    await pass.reached(fromMs);
  }
  if (isIntact && (await reportKnownCorruption(context, pass)) === 0) await pass.finish();
  else await pass.interrupt(fromMs);
}

/** Queues repairs for the group's shards that its disks already know are corrupt. Counts them. */
async function reportKnownCorruption(
  context: CuratorContext,
  { group, skips }: CheckPass,
): Promise<number> {
  const all = await Promise.all(group.slots.map((id) => findingsOf(context, id, FINDINGS_MAX)));
  const findings = all.flat().filter(({ pgId, blobId }) => pgId === group.pgId && !skips(blobId));
  let shardsMissing = 0;
  for (const batch of inBatches(findings, VERIFY_SHARDS_MAX))
    shardsMissing += await reportReferenced(context, batch);
  context.progress.counted({ blobs: 0, shards: shardsMissing, shardsMissing });
  return shardsMissing;
}

/** Returns the blobs with shards that are not proven intact, and the indexes of these shards. */
async function verifyBlobs(
  context: CuratorContext,
  group: PlacementGroup,
  blobs: readonly BlobShape[],
): Promise<MissingShards[]> {
  const missing: MissingShards[] = [];
  for (const batch of batches(blobs)) {
    const verify = () =>
      Promise.all(group.slots.map((diskId, slot) => verdictsOf(context, diskId, slot, batch)));
    const bySlot = await context.throttle.run(verify, context.signal);
    batch.forEach(({ blobId }, index) => {
      const bad = [...group.slots.keys()].filter((slot) => bySlot[slot]?.[index] !== 'intact');
      if (bad.length > 0) missing.push({ blobId, shardIndexes: bad });
    });
  }
  return missing;
}

async function verdictsOf(
  context: CuratorContext,
  diskId: string,
  slot: number,
  blobs: readonly BlobShape[],
): Promise<readonly ShardVerdict[]> {
  const node = readableNodeOf(context.view.map(), diskId);
  if (node === null) return [];
  const bytes = sumOf(blobs.map((blob) => attributesOf(blob).shardSizeBytes));
  await context.repairLimiter.take({ bytes, operations: blobs.length }, { signal: context.signal });
  const names = blobs.map(({ blobId }) => ({ blobId, shardIndex: slot }));
  return context.control.verifyShards(node, diskId, names, context.signal);
}

function* batches(blobs: readonly BlobShape[]): Generator<readonly BlobShape[]> {
  let batch: BlobShape[] = [];
  let bytes = 0;
  for (const blob of blobs) {
    batch.push(blob);
    bytes += attributesOf(blob).shardSizeBytes;
    if (bytes < VERIFY_BYTES_MAX && batch.length < VERIFY_SHARDS_MAX) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
