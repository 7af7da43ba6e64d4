import { StoreError } from '@azimuth/common';
import { chooseWriteGroup, isGroupWritable, isReducedIn, mapOfClass } from '@azimuth/placement';
import type { ClusterMap, DiskId, GroupKind, PlacementGroup, ZoneId } from '@azimuth/placement';
import { indexSlotOfBlob, newBlobId } from '@azimuth/records';
import type { BlobRef } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { deleteEverywhere } from '../garbage/collect-garbage';
import { copyBlob } from './blob-copy';

/**
 * Chooses a fully writable placement group to move a blob to, or null. Unless the blob dates from
 * when the cluster had one zone, the group has full redundancy and, if it spans zones, the kind
 * (erasure or replica) for the blob's size. A single zone often has nodes only for replicas.
 *
 * @param oneZoneFrom if set, prefer groups that lie within a single zone, ideally this one
 * @param isAvoided true for a disk that must get no shard
 */
export function targetGroup(
  context: CuratorContext,
  blob: BlobRef,
  oneZoneFrom?: ZoneId,
  isAvoided: (diskId: DiskId) => boolean = () => false,
): PlacementGroup | null {
  const cluster = context.view.map();
  const source = cluster.groups.get(blob.pgId);
  const isInterim = source?.interim !== undefined;
  const map = mapOfClass(cluster, source?.storageClass);
  const kind = kindOfBlob(map, blob);
  const group = chooseWriteGroup(map, {
    kind,
    oneZoneFrom: isInterim ? undefined : oneZoneFrom,
    isSuspect: (diskId) => context.view.isSuspect(diskId) || isAvoided(diskId),
    random: context.random,
  });
  if (group === null || !isGroupWritable(map, group) || group.slots.some(isAvoided)) return null;
  return isInterim || !isReducedIn(group, kind) ? group : null;
}

function kindOfBlob({ settings }: ClusterMap, { sizeBytes }: BlobRef): GroupKind {
  return sizeBytes > settings.replicaBytesMax ? 'erasure' : 'replica';
}

/**
 * Moves a blob into another placement group. First all shards of the copy become durable, then one
 * compare-and-set in `indexGroup` points the object's metadata at the copy. Only that commit turns
 * the old blob into garbage. If its outcome is unknown, nothing is deleted here: the copy is either
 * referenced, or an orphan that garbage collection deletes.
 *
 * @param group the destination; null while no placement group can take the blob
 * @returns whether this call replaced the blob.
 * @throws StoreError UNAVAILABLE if `group` is null
 */
export async function moveBlob(
  context: CuratorContext,
  indexGroup: string,
  old: BlobRef,
  group: PlacementGroup | null,
): Promise<boolean> {
  const oldGroup = context.view.map().groups.get(old.pgId);
  if (oldGroup === undefined || group === null)
    throw new StoreError('UNAVAILABLE', { reason: 'no group to copy between' });
  // The bytes do not change, so fields copied from `old` stay valid, even a newer release's.
  const blob: BlobRef = {
    ...old,
    blobId: newBlobId(indexSlotOfBlob(old.blobId), context.leaderNowMs(), context.random),
    pgId: group.pgId,
    profile: group.profile,
    blockBytes: context.view.map().settings.blockBytes,
    isReduced: isReducedIn(group, kindOfBlob(context.view.map(), old)),
  };
  let mapVersion = 0;
  try {
    await copyBlob(context, { blob: old, group: oldGroup }, { blob, group });
    mapVersion = context.view.map().version;
    // Give up if the placement group changed during the copy: a shard may be on a disk that has
    // left the group, and an incomplete copy must not replace the original blob.
    if (context.view.map().groups.get(group.pgId) !== group) {
      throw new StoreError('UNAVAILABLE', { pgId: group.pgId, reason: 'the group has changed' });
    }
  } catch (error) {
    // No metadata refers to the new blob yet, so its shards are safe to delete.
    await deleteEverywhere(context, group, blob.blobId).catch(() => false);
    throw error;
  }
  const args = { oldBlobId: old.blobId, blob, missing: [], mapVersion };
  const options = { signal: context.signal };
  const { isReplaced } = await context.metadata.index(indexGroup, 'ReplaceBlob', args, options);
  if (isReplaced) context.metrics.blobsRestriped.inc();
  return isReplaced;
}
