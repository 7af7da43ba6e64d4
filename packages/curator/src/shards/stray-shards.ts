import type { Resolution } from '@azimuth/clients';
import { isDiskWritable } from '@azimuth/placement';
import type { DiskId, PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import { resolveBlobs } from '../outbox';
import type { ShardName } from '../storage-control';
import { addressOf } from './blob-shards';
import { copyShard } from './copy-shard';
import type { ListedBlob } from './group-listing';
import { reportMissing } from './report-missing';

/** Limit for one call, because the node reads all these shards before its time-out. */
const VERIFY_SHARDS_MAX = 32;

/** Information about a page of shards that were found on a disk that does not have their slots. */
export interface StrayPage {
  readonly resolved: ReadonlyMap<string, Resolution>;
  /**
   * Verdicts of the correct disks about these shards, by `shardKey`. The disks have just read the
   * shards.
   */
  readonly inPlace: ReadonlyMap<string, string>;
}

/**
 * Finds the references to the blobs of a page, and checks whether the disks of their slots have the
 * found shards. Copies missing shards to their correct disks and reports them as repair work.
 * Deletes nothing.
 */
export async function restoreMisplacedShards(
  context: CuratorContext,
  group: PlacementGroup,
  found: { readonly diskId: DiskId; readonly page: readonly ListedBlob[] },
): Promise<StrayPage> {
  const resolved = await resolveBlobs(
    context,
    found.page.map(({ blob }) => blob.blobId),
  );
  const inPlace = await verdictsInPlace(context, group, found.page);
  const missing = await bringHome(context, group, found, { resolved, inPlace });
  if (missing.length > 0) await reportMissing(context, missing, 'reconcile');
  return { resolved, inPlace };
}

/**
 * Asks the disks of the slots to verify the shards that were found on any disk. Returns the
 * verdicts by `shardKey`. `unknown`, or no entry, proves nothing.
 */
async function verdictsInPlace(
  context: CuratorContext,
  group: PlacementGroup,
  listed: readonly ListedBlob[],
): Promise<ReadonlyMap<string, string>> {
  const byDisk = new Map<DiskId, ShardName[]>();
  for (const { blob, found } of listed) {
    for (const { shardIndex } of found) {
      const diskId = group.slots[shardIndex];
      if (diskId === undefined) continue;
      const names = byDisk.get(diskId) ?? [];
      names.push({ blobId: blob.blobId, shardIndex });
      byDisk.set(diskId, names);
    }
  }
  const inPlace = new Map<string, string>();
  for (const [diskId, names] of byDisk) {
    const verdicts = await verdictsOn(context, diskId, names);
    names.forEach((name, index) => inPlace.set(shardKey(name), verdicts[index] ?? 'unknown'));
  }
  return inPlace;
}

/**
 * Copies shards of referenced blobs to the disks of their slots if they are missing there. A write
 * that ran while slots moved may have left them on the old disks. If more than m shards of a blob
 * are misplaced, only this copy makes the blob readable again. Returns the shards that repair must
 * verify.
 */
async function bringHome(
  context: CuratorContext,
  group: PlacementGroup,
  found: { readonly diskId: DiskId; readonly page: readonly ListedBlob[] },
  known: StrayPage,
): Promise<{ readonly blobId: string; readonly shardIndexes: readonly number[] }[]> {
  const missing: { blobId: string; shardIndexes: number[] }[] = [];
  for (const { blob, found: shards } of found.page) {
    const { blobId } = blob;
    if (known.resolved.get(blobId)?.blob.pgId !== group.pgId) continue;
    const shardIndexes: number[] = [];
    for (const { shardIndex } of shards) {
      const verdict = known.inPlace.get(shardKey({ blobId, shardIndex })) ?? 'unknown';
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

async function verdictsOn(
  context: CuratorContext,
  diskId: DiskId,
  names: readonly ShardName[],
): Promise<readonly string[]> {
  const node = addressOf(context.view.map(), diskId, '', 0)?.node;
  if (node === undefined) return names.map(() => 'unknown');
  const verdicts: string[] = [];
  for (let at = 0; at < names.length; at += VERIFY_SHARDS_MAX) {
    const some = names.slice(at, at + VERIFY_SHARDS_MAX);
    await context.throttle.run(async () => {
      const answer = await context.control.verifyShards(node, diskId, some, context.signal);
      verdicts.push(...some.map((_, index) => answer[index] ?? 'unknown'));
    }, context.signal);
  }
  return verdicts;
}
