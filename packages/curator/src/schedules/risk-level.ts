import { addTo } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

/** Risk level of a blob with fewer than k readable shards, whose repair must wait for a disk. */
export const LEVEL_UNREADABLE = 1_000;

/**
 * How many node losses the blob survives in the worst case; the lowest is repaired first. The
 * shards in `shardIndexes` count as missing, and so do those on unreadable disks. Pure.
 */
export function riskLevel(
  map: ClusterMap,
  { blob, shardIndexes }: Pick<OutboxEntry, 'blob' | 'shardIndexes'>,
): number {
  const perNode = new Map<string, number>();
  let spare = -blob.profile.k;
  map.groups.get(blob.pgId)?.slots.forEach((diskId, slot) => {
    if (shardIndexes.includes(slot) || !isDiskReadable(map, diskId)) return;
    addTo(perNode, map.disks.get(diskId)?.nodeId ?? '');
    spare += 1;
  });
  if (spare < 0) return LEVEL_UNREADABLE;
  let losses = 0;
  for (const shards of [...perNode.values()].sort((a, b) => b - a)) {
    spare -= shards;
    if (spare < 0) break;
    losses += 1;
  }
  return losses;
}
