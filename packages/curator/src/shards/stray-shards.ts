import type { Resolution } from '@azimuth/cluster-client';
import { groupBy, inBatches } from '@azimuth/common';
import { isDiskWritable } from '@azimuth/placement';
import type { DiskId, PlacementGroup } from '@azimuth/placement';
import type { MissingShards } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import type { ShardName } from '../storage-control';
import { readableNodeOf } from './blob-shards';
import { copyShard } from './copy-shard';
import type { ListedBlob } from './group-listing';
import { reportMissing } from './report-missing';

/** Shards per verification call. The node must read them all within the call's timeout. */
export const VERIFY_SHARDS_MAX = 32;

export interface DiskPage {
  readonly diskId: DiskId;
  readonly page: readonly ListedBlob[];
}

export interface StrayPage {
  readonly resolved: ReadonlyMap<string, Resolution>;
  /** By `shardKey`, the result of verifying each shard on the disk where it belongs. */
  readonly slotVerdicts: ReadonlyMap<string, string>;
}

/**
 * Takes shards found on a disk where they do not belong. Each that is missing on its assigned disk
 * is copied there and queued for repair. Deletes nothing.
 */
export async function restoreMisplacedShards(
  context: CuratorContext,
  group: PlacementGroup,
  found: DiskPage,
): Promise<StrayPage> {
  const resolved = await resolveBlobs(context, found.page);
  const slotVerdicts = await verifyOnSlotDisks(context, group, found.page);
  const missing = await copyToSlots(context, group, found, { resolved, slotVerdicts });
  await reportMissing(context, group.pgId, missing, 'reconcile');
  return { resolved, slotVerdicts };
}

/** Verifies shards on their assigned disks, by `shardKey`. `unknown` or no entry proves nothing. */
async function verifyOnSlotDisks(
  context: CuratorContext,
  group: PlacementGroup,
  listed: readonly ListedBlob[],
): Promise<ReadonlyMap<string, string>> {
  const { control, throttle, view, signal } = context;
  const shards = listed.flatMap(({ blob: { blobId }, found }) =>
    found.map(({ shardIndex }) => ({ blobId, shardIndex })),
  );
  const slotVerdicts = new Map<string, string>();
  for (const [diskId, ofDisk] of groupBy(shards, ({ shardIndex }) => group.slots[shardIndex])) {
    const node = readableNodeOf(view.map(), diskId ?? '');
    if (diskId === undefined || node === null) continue;
    for (const names of inBatches(ofDisk, VERIFY_SHARDS_MAX)) {
      const verify = () => control.verifyShards(node, diskId, names, signal);
      const verdicts = await throttle.run(verify, signal);
      names.forEach((name, index) =>
        slotVerdicts.set(shardKey(name), verdicts[index] ?? 'unknown'),
      );
    }
  }
  return slotVerdicts;
}

/**
 * Copies referenced shards found on the wrong disk to their assigned disks, if missing or corrupt
 * there. Repair alone could not rebuild a blob with more misplaced shards than it has parity
 * shards. Returns the shards that repair must verify.
 */
async function copyToSlots(
  context: CuratorContext,
  group: PlacementGroup,
  found: DiskPage,
  known: StrayPage,
): Promise<MissingShards[]> {
  const missing: MissingShards[] = [];
  for (const { blob, found: shards } of found.page) {
    const { blobId } = blob;
    if (known.resolved.get(blobId)?.blob.pgId !== group.pgId) continue;
    const shardIndexes: number[] = [];
    for (const { shardIndex } of shards) {
      const verdict = known.slotVerdicts.get(shardKey({ blobId, shardIndex })) ?? 'unknown';
      const diskId = group.slots[shardIndex];
      if (diskId === undefined || !['absent', 'corrupt'].includes(verdict)) continue;
      shardIndexes.push(shardIndex);
      if (!isDiskWritable(context.view.map(), diskId)) continue;
      await copyShard(context, blob, { from: found.diskId, target: { shardIndex, diskId } });
    }
    if (shardIndexes.length > 0) missing.push({ blobId, shardIndexes });
  }
  return missing;
}

export function shardKey({ blobId, shardIndex }: ShardName): string {
  return `${blobId}/${shardIndex}`;
}
