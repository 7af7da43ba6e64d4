import { mapLimited } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId, StorageNodeEntry, Usage } from '@azimuth/placement';
import type { ListGroupsResponse } from '@azimuth/rpc';

const DISKS_IN_PARALLEL = 16;

/** What a disk says about itself. It reads only counters for this. */
export type DiskUsage = Pick<ListGroupsResponse, 'pgIds' | 'groupBytes' | 'usedBytes'>;

/**
 * Asks each readable disk what it holds. A disk that does not answer, and a group whose disks all
 * do not, keep the bytes that the map has for them.
 *
 * @param ask returns null when the disk does not answer
 */
export async function measureUsage(
  map: ClusterMap,
  ask: (node: StorageNodeEntry, diskId: DiskId) => Promise<DiskUsage | null>,
): Promise<Usage> {
  const diskBytes = new Map<DiskId, number>();
  const groupsOfDisk = new Map<DiskId, ReadonlyMap<number, number>>();
  await mapLimited([...map.disks.values()], DISKS_IN_PARALLEL, async ({ diskId, nodeId }) => {
    const node = map.nodes.get(nodeId);
    const answer =
      node !== undefined && isDiskReadable(map, diskId) ? await ask(node, diskId) : null;
    diskBytes.set(diskId, answer?.usedBytes ?? map.usage?.diskBytes.get(diskId) ?? 0);
    if (answer === null) return;
    const { pgIds, groupBytes } = answer;
    groupsOfDisk.set(diskId, new Map(pgIds.map((pgId, at) => [pgId, groupBytes[at] ?? 0])));
  });
  const slotBytes = new Map<number, number>();
  for (const { pgId, slots } of map.groups.values()) {
    const answers = slots.flatMap((diskId) => groupsOfDisk.get(diskId) ?? []);
    // The largest slot counts, because the others may lack shards that repair will add.
    const bytes =
      answers.length === 0
        ? (map.usage?.slotBytes.get(pgId) ?? 0)
        : Math.max(...answers.map((groups) => groups.get(pgId) ?? 0));
    if (bytes > 0) slotBytes.set(pgId, bytes);
  }
  return { slotBytes, diskBytes };
}
