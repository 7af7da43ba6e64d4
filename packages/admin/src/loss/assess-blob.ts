import { isBeyondParity, isDiskGone, isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import type { BlobRef } from '@azimuth/records';

import type { StorageInspector } from '../storage-inspector';

/**
 * Asks the disks whether a blob can still be decoded.
 *
 * @returns `recoverable` with k intact shards; `unreachable` when that depends on a disk that does
 *   not respond; `lost` when too many shards are absent, corrupt or on disks that are gone
 */
export async function assessBlob(
  storage: Pick<StorageInspector, 'verifyShard'>,
  map: ClusterMap,
  { blobId, pgId, profile }: BlobRef,
): Promise<'recoverable' | 'unreachable' | 'lost'> {
  const group = map.groups.get(pgId);
  if (group === undefined) return 'unreachable';
  const { slots, backfill } = group;
  if (backfill === null && isBeyondParity(map, group)) return 'lost';
  const verify = async (diskId: DiskId, shardIndex: number) => {
    if (isDiskGone(map, diskId)) return 'absent';
    const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
    if (node === undefined || !isDiskReadable(map, diskId)) return 'unreachable';
    return storage.verifyShard(node, diskId, { blobId, shardIndex });
  };
  const bySlot = await Promise.all(
    slots.map((diskId, slot) => {
      // If this shard is being rebuilt onto another disk (`backfill`), look there too.
      const disks = backfill?.slot === slot ? [diskId, backfill.targetDiskId] : [diskId];
      return Promise.all(disks.map((each) => verify(each, slot)));
    }),
  );
  const count = (...wanted: string[]): number =>
    bySlot.filter((verdicts) => verdicts.some((verdict) => wanted.includes(verdict))).length;
  if (count('intact') >= profile.k) return 'recoverable';
  return count('intact', 'unreachable') >= profile.k ? 'unreachable' : 'lost';
}
