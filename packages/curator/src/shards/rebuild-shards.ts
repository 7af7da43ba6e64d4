import type { ShardAddress } from '@azimuth/cluster-client';
import { hasCode, StoreError } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';
import {
  addressOf,
  attributesOf,
  countZoneBytes,
  decodeWindows,
  WINDOW_BYTES,
  withSources,
  writeShard,
} from './blob-shards';
import type { BlobShape } from './blob-shards';
import { chooseSources } from './choose-sources';

/** A shard to verify, and if necessary rebuild, on the given disk. */
export interface RebuildTarget {
  readonly shardIndex: number;
  readonly diskId: string;
}

interface Rebuild {
  readonly blob: BlobShape;
  readonly group: PlacementGroup;
  readonly address: ShardAddress;
  /** Indexes of the shards that cannot be read from, including the one being rebuilt. */
  readonly absent: readonly number[];
}

/**
 * Ensures that every target shard is intact on its disk. Asks the disk to verify the shard,
 * rebuilds an absent or corrupt shard from k verified others, and verifies it again. Returns the
 * indexes of the shards that are proven intact. Shards on unreachable disks are left for later. It
 * is safe to repeat the call, also after a crash: intact shards are only verified.
 *
 * Errors: TOO_FEW_SHARDS, and errors of storage nodes. After an error, no shard counts as proven.
 */
export async function rebuildShards(
  context: CuratorContext,
  blob: BlobShape,
  group: PlacementGroup,
  targets: readonly RebuildTarget[],
): Promise<ReadonlySet<number>> {
  const map = context.view.map();
  const proven = new Set<number>();
  const addresses: ShardAddress[] = [];
  for (const { shardIndex, diskId } of targets) {
    const address = addressOf(map, diskId, blob.blobId, shardIndex);
    if (address === null) continue;
    const verdict = await verdictOf(context, address);
    if (verdict === 'intact') proven.add(shardIndex);
    // Rebuild a missing or corrupt shard. The write replaces a corrupt one, so do not delete it.
    else if (verdict !== 'unknown') addresses.push(address);
  }
  const failures: unknown[] = [];
  for (const address of addresses) {
    try {
      const absent = addresses
        .map(({ shardIndex }) => shardIndex)
        .filter((shardIndex) => !proven.has(shardIndex));
      await rebuildOne(context, { blob, group, address, absent });
    } catch (error) {
      if (context.signal.aborted) throw error;
      failures.push(error);
      continue;
    }
    if ((await verdictOf(context, address)) !== 'intact') continue;
    proven.add(address.shardIndex);
    context.metrics.shardsRebuilt.inc();
    context.metrics.bytesRebuilt.inc(attributesOf(blob).shardSizeBytes);
    // For the cluster-wide repair rate, assume that each curator rebuilds as much as this one.
    context.progress.rebuilt(attributesOf(blob).shardSizeBytes * context.share.memberCount());
  }
  if (failures.length > 0) throw failures[0];
  return proven;
}

/** Has the destination storage node rebuild a shard. If it cannot, this process does the work. */
async function rebuildOne(context: CuratorContext, rebuild: Rebuild): Promise<void> {
  const { blob, address } = rebuild;
  const bytes = attributesOf(blob).shardSizeBytes * (blob.profile.k + 1);
  await context.repairLimiter.take({ bytes, operations: 1 }, { signal: context.signal });
  try {
    await rebuildAtNode(context, rebuild);
    return;
  } catch (error) {
    const isFinal = hasCode(
      error,
      'CANCELLED',
      'TOO_FEW_SHARDS',
      'OVERLOADED',
      'DISK_FULL',
      'DISK_FENCED',
      'DISK_UNKNOWN',
    );
    if (isFinal || context.signal.aborted) throw error;
    const { blobId, shardIndex, node } = address;
    const fields = { blobId, shardIndex, nodeId: node.nodeId, error };
    context.logger.warn(fields, 'storage node could not rebuild a shard; rebuilding it here');
  }
  await context.rebuilds.run(() => rebuildHere(context, rebuild));
}

/**
 * Has the storage node that will hold the shard rebuild it. If one of the source shards cannot be
 * read, retries with other sources.
 *
 * @throws StoreError TOO_FEW_SHARDS when fewer than k sources remain, and errors of the node.
 */
async function rebuildAtNode(context: CuratorContext, rebuild: Rebuild): Promise<void> {
  const { blob, group, address, absent } = rebuild;
  const { control, view, signal } = context;
  const { blobId } = blob;
  const excluded = new Set(absent);
  const isSuspect = (diskId: string): boolean => view.isSuspect(diskId);
  for (;;) {
    const choice = { excluded, isSuspect };
    const sources = chooseSources(view.map(), group, address.node.zone, choice);
    if (sources.length < blob.profile.k) {
      throw new StoreError('TOO_FEW_SHARDS', { blobId, readable: sources.length });
    }
    const addresses = sources.map((source) => ({ ...source, blobId }));
    const attributes = attributesOf(blob);
    const outcome = await control.rebuildShard(address, attributes, addresses, signal);
    if (outcome.isWritten) {
      context.metrics.rebuilds.inc({ by: 'node' });
      return;
    }
    if (outcome.failedSources.length === 0) throw new StoreError('UNAVAILABLE', { blobId });
    for (const { shardIndex, code } of outcome.failedSources) {
      excluded.add(shardIndex);
      const diskId = group.slots[shardIndex];
      // An overloaded node is serving its clients first, so do not report its disk as failed.
      const isBad = !['SHARD_NOT_FOUND', 'SHARD_CORRUPT', 'DISK_UNKNOWN', 'OVERLOADED'].includes(
        code,
      );
      if (isBad && diskId !== undefined) view.reportDiskFailure(diskId);
    }
  }
}

async function verdictOf(context: CuratorContext, address: ShardAddress): Promise<string> {
  const { node, diskId, blobId, shardIndex } = address;
  const names = [{ blobId, shardIndex }];
  const [verdict] = await context.control.verifyShards(node, diskId, names, context.signal);
  return verdict ?? 'unknown';
}

/** Rebuilds a shard from k others in this process. Resolves when it is durable. */
async function rebuildHere(context: CuratorContext, rebuild: Rebuild): Promise<void> {
  const { blob, group, address, absent } = rebuild;
  const { shardIndex, node } = address;
  const attributes = attributesOf(blob);
  await withSources(context, blob, group, absent, (sources) => {
    const writer = context.storage.openShard(address, attributes, context.signal);
    const plan = { sources, wanted: [shardIndex], windowBytesMax: WINDOW_BYTES };
    return writeShard(writer, () =>
      decodeWindows(context, blob, plan, (bytesOf) => writer.write(bytesOf(shardIndex))),
    );
  });
  countZoneBytes(context, context.zone, node.zone, attributes.shardSizeBytes);
  context.metrics.rebuilds.inc({ by: 'curator' });
}
