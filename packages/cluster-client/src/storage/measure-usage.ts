import { mapLimited } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId, StorageNodeEntry, Usage } from '@azimuth/placement';
import type { ListGroupsResponse } from '@azimuth/rpc';

const DISKS_IN_PARALLEL = 16;

/** The space usage that a disk reports from its counters. */
export type DiskUsage = Pick<ListGroupsResponse, 'pgIds' | 'groupBytes' | 'usedBytes'>;

/**
 * Queries the usage of each readable disk. An unresponsive disk, and a placement group with only
 * such disks, keep the values that the map has for them.
 *
 * @param query returns null when the disk does not respond
 */
export async function measureUsage(
  map: ClusterMap,
  query: (node: StorageNodeEntry, diskId: DiskId) => Promise<DiskUsage | null>,
): Promise<Usage> {
  const diskBytes = new Map<DiskId, number>();
  const groupsOfDisk = new Map<DiskId, ReadonlyMap<number, number>>();
  await mapLimited([...map.disks.values()], DISKS_IN_PARALLEL, async ({ diskId, nodeId }) => {
    const node = map.nodes.get(nodeId);
    const response =
      node !== undefined && isDiskReadable(map, diskId) ? await query(node, diskId) : null;
    diskBytes.set(diskId, response?.usedBytes ?? map.usage?.diskBytes.get(diskId) ?? 0);
    if (response === null) return;
    const { pgIds, groupBytes } = response;
    groupsOfDisk.set(diskId, new Map(pgIds.map((pgId, at) => [pgId, groupBytes[at] ?? 0])));
  });
  const slotBytes = new Map<number, number>();
  for (const { pgId, slots } of map.groups.values()) {
    const responses = slots.flatMap((diskId) => groupsOfDisk.get(diskId) ?? []);
    // Take the fullest of the group's disks: the others may lack shards that repair will add.
    const bytes =
      responses.length === 0
        ? (map.usage?.slotBytes.get(pgId) ?? 0)
        : Math.max(...responses.map((groups) => groups.get(pgId) ?? 0));
    if (bytes > 0) slotBytes.set(pgId, bytes);
  }
  return { slotBytes, diskBytes };
}
