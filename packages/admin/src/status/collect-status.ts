import { indexGroupsOf } from '@azimuth/clients';
import { mapLimited } from '@azimuth/common';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import type { RepairRecord } from '@azimuth/records';

import { ANSWER_TIMEOUT_MS, IN_TIME, PARALLEL_MAX } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { askMetadataNodes } from '../metadata-answers';
import { summarizeCluster, unreadableSlots } from './cluster-status';
import type { ClusterStatus } from './cluster-status';
import { countCorruptShards } from './corrupt-shards';
import { collectRepairs } from './repair-answers';

/**
 * Queries all parts of the cluster in parallel. A part that does not answer is unknown, not an
 * error.
 */
export async function collectStatus(cluster: ClusterAccess): Promise<ClusterStatus> {
  const { metadata, storage } = cluster;
  const [map, { metadataNodes, statuses }] = await Promise.all([
    cluster.map(ANSWER_TIMEOUT_MS),
    askMetadataNodes(cluster),
  ]);
  const groups = map === null ? [] : indexGroupsOf(map);
  const nodesUp = [...(map?.nodes.values() ?? [])].filter(({ state }) => state === 'up');
  const [outboxes, unreadableShards, corruptShards, repairs, repair, scrubs] = await Promise.all([
    Promise.all(
      groups.map(async (group) => ({
        group,
        counts: await metadata.queryIndex(group, 'CountOutbox', {}, IN_TIME).catch(() => null),
      })),
    ),
    map === null ? null : countUnreadableShards(cluster, map),
    map === null ? new Map<DiskId, number>() : countCorruptShards(cluster, map, statuses),
    collectRepairs(cluster, groups),
    readRepair(cluster).catch(() => null),
    mapLimited(nodesUp, PARALLEL_MAX, (node) => storage.scrubsOf(node)),
  ]);
  return summarizeCluster({
    map,
    metadataNodes,
    statuses,
    outboxes,
    unreadableShards,
    corruptShards,
    repairs,
    repair,
    scrubs: scrubs.flat(),
    nowMs: cluster.clock.wallMs(),
  });
}

/** Reads the last report of the curator; null before its first one. */
export function readRepair({ metadata }: ClusterAccess): Promise<RepairRecord | null> {
  return metadata.queryRoot('GetRepair', {}, IN_TIME);
}

/**
 * Estimates the shards on disks that cannot be read. Each blob of a group has one shard on every
 * slot, so another slot of the group has the same count. We use the fullest slot because others may
 * lack some shards.
 */
async function countUnreadableShards(
  { storage }: ClusterAccess,
  map: ClusterMap,
): Promise<number | null> {
  const counts = await mapLimited(unreadableSlots(map), PARALLEL_MAX, async ({ group, slots }) => {
    const readable = group.slots.filter((_disk, slot) => !slots.includes(slot));
    const held = await Promise.all(
      readable.map(async (diskId) => {
        const node = map.nodes.get(map.disks.get(diskId)?.nodeId ?? '');
        return node === undefined ? null : storage.countShards(node, diskId, group.pgId);
      }),
    );
    const known = held.filter((count) => count !== null);
    return known.length === 0 ? null : Math.max(...known) * slots.length;
  });
  return counts.every((count) => count !== null) ? counts.reduce((a, b) => a + b, 0) : null;
}
