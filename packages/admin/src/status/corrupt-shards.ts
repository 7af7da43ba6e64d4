import { needsProtection, resolveBlobs } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import type { MetadataStatus } from '@azimuth/records';

import { IN_TIME, PARALLEL_MAX } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';

/** Most corrupt-shard reports fetched per disk. At this limit, the disk's count is unknown. */
const FINDINGS_MAX = 1_000;

/**
 * Counts the corrupt shards of live objects by disk, ignoring stray copies on the wrong disk. Omits
 * a disk that reports no corrupt shards, or whose count cannot be determined.
 */
export async function countCorruptShards(
  cluster: Pick<ClusterAccess, 'metadata' | 'storage'>,
  map: ClusterMap,
  statuses: readonly MetadataStatus[],
): Promise<ReadonlyMap<DiskId, number>> {
  const counts = await mapLimited(
    corruptDisks(map, statuses),
    PARALLEL_MAX,
    async ({ diskId, node }) => {
      const findings = await cluster.storage.findingsOf(node, diskId, FINDINGS_MAX);
      if (findings === null || findings.length >= FINDINGS_MAX) return null;
      // Skip stray copies. A corrupt index entry hides a shard's placement group, so count those.
      const inPlace = findings.filter(
        ({ pgId, shardIndex }) => (map.groups.get(pgId)?.slots[shardIndex] ?? diskId) === diskId,
      );
      const blobIds = inPlace.map(({ blobId }) => blobId);
      const { indexGroups } = map.settings;
      const resolved = await resolveBlobs(cluster.metadata, indexGroups, blobIds, IN_TIME).catch(
        () => null,
      );
      if (resolved === null) return null;
      const referenced = blobIds.filter((blobId) => needsProtection(resolved, blobId));
      return [diskId, referenced.length] as const;
    },
  );
  return new Map(counts.filter((count) => count !== null));
}

/** Readable disks for which a heartbeat reported corrupt shards. */
function corruptDisks(map: ClusterMap, statuses: readonly MetadataStatus[]) {
  const heard = new Set(
    statuses.flatMap(({ storage }) =>
      storage.flatMap(({ disks }) =>
        disks.filter(({ corruptShards }) => corruptShards > 0).map(({ diskId }) => diskId),
      ),
    ),
  );
  return [...map.disks.values()].flatMap(({ diskId, nodeId }) => {
    const node = map.nodes.get(nodeId);
    const isAsked = node !== undefined && heard.has(diskId) && isDiskReadable(map, diskId);
    return isAsked ? [{ diskId, node }] : [];
  });
}
