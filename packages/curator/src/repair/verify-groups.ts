import { sumOf } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import { attributesOf, readableNodeOf } from '../shards/blob-shards';
import type { BlobShape } from '../shards/blob-shards';
import { listGroup } from '../shards/group-listing';
import { reportMissing } from '../shards/report-missing';
import type { ShardVerdict } from '../storage-control';

/** Limit for one call, because the node reads all shards before it answers. */
const VERIFY_BYTES_MAX = 64 * 1024 * 1024;
const VERIFY_SHARDS_MAX = 200;

/**
 * The verification that confirms the end of repair. It reads back every shard of each group that
 * had missing shards since the last verification. It starts when all disks of the group are
 * readable and no repair waits for the group. Damage that it finds becomes repair work, and the
 * group is read again later.
 */
export async function verifyGroups(context: CuratorContext): Promise<void> {
  const { progress, view } = context;
  const map = view.map();
  const record = await context.metadata.queryRoot('GetRepair', {}, { signal: context.signal });
  progress.restore(record, map.groups.keys());
  progress.keepOnly(map.groups);
  for (const group of map.groups.values()) {
    if (!hasAllDisks(map, group)) progress.doubt(group.pgId);
  }
  const wanted = [...progress.unverified]
    .map((pgId) => map.groups.get(pgId))
    .filter((group) => group !== undefined)
    .filter((group) => isReady(context, map, group));
  if (wanted.length === 0) return;
  progress.beginVerification(wanted.length, context.leaderNowMs());
  for (const group of wanted) {
    const missing = await verifyGroup(context, group);
    progress.groupDone(group.pgId, missing === 0 && isUnchanged(context, group));
  }
  progress.endVerification(context.leaderNowMs());
  const { blobs, shards, shardsMissing } = progress.verification ?? {};
  context.logger.info(
    { groups: wanted.length, blobs, shards, shardsMissing },
    'verification finished',
  );
}

function hasAllDisks(map: ClusterMap, group: PlacementGroup): boolean {
  return group.slots.every((diskId) => isDiskReadable(map, diskId));
}

/** Wait until repair has finished. An earlier verification would only find known problems. */
function isReady({ progress }: CuratorContext, map: ClusterMap, group: PlacementGroup): boolean {
  const { backlog } = progress;
  const isWaiting = backlog === null || backlog.groups.has(group.pgId);
  return !isWaiting && group.backfill === null && hasAllDisks(map, group);
}

function isUnchanged({ view }: CuratorContext, group: PlacementGroup): boolean {
  const now = view.map().groups.get(group.pgId);
  return now !== undefined && now.slots.every((diskId, slot) => diskId === group.slots[slot]);
}

/** Returns the number of shards that are not intact on the disk of their slot. */
async function verifyGroup(context: CuratorContext, group: PlacementGroup): Promise<number> {
  let missing = 0;
  for await (const page of listGroup(context, group, group.slots)) {
    const resolved = await resolveBlobs(context, page);
    const blobs = page
      .filter(({ blob }) => resolved.get(blob.blobId) != null)
      .map(({ blob }) => blob);
    const short = await verifyBlobs(context, group, blobs);
    const shardsMissing = short.length > 0 ? await reportMissing(context, short, 'verify') : 0;
    const shards = blobs.length * group.slots.length;
    context.progress.counted({ blobs: blobs.length, shards, shardsMissing });
    missing += shardsMissing;
  }
  return missing;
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
  await context.repairPace.take({ bytes, operations: blobs.length }, { signal: context.signal });
  const names = blobs.map(({ blobId }) => ({ blobId, shardIndex: slot }));
  return context.control.verifyShards(node, diskId, names, context.signal);
}

/** Splits the list, so that no call reads for too long. */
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
