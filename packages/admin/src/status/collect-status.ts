import { indexGroupsOf } from '@azimuth/cluster-client';
import { mapLimited, required, sumOf } from '@azimuth/common';
import { isDiskReadable } from '@azimuth/placement';
import type { ClusterMap, DiskId, PlacementGroup } from '@azimuth/placement';
import type { RepairRecord } from '@azimuth/records';

import { IN_TIME, PARALLEL_MAX, RESPONSE_TIMEOUT_MS } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { queryMetadataNodes } from '../metadata-status';
import { summarizeCluster, unreadableSlots } from './cluster-status';
import type { ClusterStatus } from './cluster-status';
import { collectRepairs } from './collect-repairs';
import { countCorruptShards } from './corrupt-shards';

/** Queries all cluster components concurrently. An unresponsive one is unknown, not an error. */
export async function collectStatus(cluster: ClusterAccess): Promise<ClusterStatus> {
  const { metadata, storage } = cluster;
  const [map, { metadataNodes, statuses }] = await Promise.all([
    cluster.map(RESPONSE_TIMEOUT_MS),
    queryMetadataNodes(cluster),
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
    // Without a map the root group is unavailable, so the query would only time out.
    map === null ? null : readRepair(cluster).catch(() => null),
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

/** Reads the curator's last repair report; null before its first one. */
export function readRepair({ metadata }: ClusterAccess): Promise<RepairRecord | null> {
  return metadata.queryRoot('GetRepair', {}, IN_TIME);
}

/**
 * Estimates the number of shards on unreadable disks. Each disk of a placement group should hold
 * one shard per blob, so it is assumed to have as many as the group's fullest readable disk.
 */
async function countUnreadableShards(
  { storage }: ClusterAccess,
  map: ClusterMap,
): Promise<number | null> {
  const degraded = unreadableSlots(map);
  const held = await countShardsOn(
    storage,
    map,
    degraded.map(({ group }) => group),
  );
  const counts = degraded.map(({ group, slots }) => {
    const known = group.slots.flatMap((diskId) => held.get(diskId) ?? []);
    const fullest = Math.max(...known.map((ofDisk) => ofDisk.get(group.pgId) ?? 0));
    return known.length === 0 ? null : fullest * slots.length;
  });
  return counts.every((count) => count !== null) ? sumOf(counts) : null;
}

/** Returns disk id → placement group id → shard count. An unresponsive disk maps to null. */
export async function countShardsOn(
  storage: ClusterAccess['storage'],
  map: ClusterMap,
  groups: readonly PlacementGroup[],
) {
  const disks = new Set(groups.flatMap(({ slots }) => slots));
  const readable = [...disks].filter((diskId) => isDiskReadable(map, diskId));
  return new Map(
    await mapLimited(readable, PARALLEL_MAX, async (diskId) => {
      const node = required(map.nodes.get(map.disks.get(diskId)?.nodeId ?? ''), 'node');
      return [diskId, await storage.countShards(node, diskId)] as const;
    }),
  );
}
