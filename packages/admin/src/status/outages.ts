import {
  graceLeftMs,
  intentKey,
  isBeyondParity,
  isDiskReadable,
  isDiskWritable,
  leavingIntent,
  stripeLayout,
} from '@azimuth/placement';
import type { ClusterMap, StorageNodeEntry } from '@azimuth/placement';
import type { MetadataStatus, OutboxEntry, StorageSighting } from '@azimuth/records';

/** A zone or a storage node that is out of service, and when the outage ends. */
export interface OutageStatus {
  /** `zone` when all storage nodes of the zone are out for the same reason. */
  readonly scope: 'zone' | 'node';
  readonly name: string;
  /** `hold-down`: the node responds, but the cluster keeps it out because it failed too often. */
  readonly reason: 'down' | 'hold-down' | 'maintenance';
  /**
   * If the node is kept out for flapping: time until it returns to service. Otherwise: time until
   * its shards start to be rebuilt elsewhere, 0 if they have, or null if that is not automatic.
   */
  readonly leftMs: number | null;
  /** For a node kept out of service for flapping, how often it failed recently; otherwise null. */
  readonly downs: number | null;
  /** Approximate bytes stored in this zone or node; null when no node reports its usage. */
  readonly bytes: number | null;
}

interface LeaderResponse {
  readonly map: ClusterMap;
  /** The status of the root leader; undefined when there is none. */
  readonly leader: MetadataStatus | undefined;
  readonly nowMs: number;
}

/** Lists current outages of storage nodes and of entire zones. Pure. */
export function outagesOf(response: LeaderResponse): OutageStatus[] {
  const { map, leader } = response;
  return map.settings.zones.flatMap((zone) => {
    const nodes = [...map.nodes.values()].filter((node) => node.zone === zone);
    const out = nodes.filter(({ state }) => state !== 'up');
    if (out.length === 0) return [];
    const held = out.filter(({ nodeId }) => sightingOf(leader, nodeId)?.holdDown !== undefined);
    const isWhole = out.length === nodes.length && [0, out.length].includes(held.length);
    return isWhole
      ? [outageOf(response, { scope: 'zone', name: zone }, out)]
      : out.map((node) => outageOf(response, { scope: 'node', name: node.nodeId }, [node]));
  });
}

function outageOf(
  { map, leader, nowMs }: LeaderResponse,
  domain: Pick<OutageStatus, 'scope' | 'name'>,
  nodes: readonly StorageNodeEntry[],
): OutageStatus {
  const bytes = usedBytes(map, leader, nodes);
  const holds = nodes.flatMap(({ nodeId }) => sightingOf(leader, nodeId)?.holdDown ?? []);
  if (holds.length > 0) {
    const leftMs = Math.max(...holds.map((hold) => hold.leftMs));
    const downs = Math.max(...holds.map((hold) => hold.downs));
    return { ...domain, reason: 'hold-down', leftMs, downs, bytes };
  }
  const isMaintained = nodes.some(
    ({ zone }) => map.intents?.get(intentKey('zone', zone))?.kind === 'maintenance',
  );
  const isLeaving = disksOf(map, nodes).every((diskId) => leavingIntent(map, diskId) !== null);
  const nodeGraceMs = leader?.nodeGraceMs ?? Number.POSITIVE_INFINITY;
  const graces = nodes.map((node) => graceLeftMs(map, node, { nowMs, nodeGraceMs }) ?? Infinity);
  const leftMs = isLeaving ? 0 : Math.min(...graces);
  return {
    ...domain,
    reason: isMaintained ? 'maintenance' : 'down',
    downs: null,
    bytes,
    leftMs: Number.isFinite(leftMs) ? leftMs : null,
  };
}

function sightingOf(
  leader: MetadataStatus | undefined,
  nodeId: string,
): StorageSighting | undefined {
  return leader?.storage.find((sighting) => sighting.nodeId === nodeId);
}

function disksOf(map: ClusterMap, nodes: readonly StorageNodeEntry[]): string[] {
  return [...map.disks.values()]
    .filter(({ nodeId, state }) => state !== 'lost' && nodes.some((node) => node.nodeId === nodeId))
    .map(({ diskId }) => diskId);
}

/**
 * Sums the used bytes of the nodes' disks; null without any reports. A new leader has none from
 * nodes that were already down, so an unreported disk counts as the average of the others.
 */
function usedBytes(
  map: ClusterMap,
  leader: MetadataStatus | undefined,
  nodes: readonly StorageNodeEntry[],
): number | null {
  const known = new Map(
    (leader?.storage ?? []).flatMap(({ disks }) =>
      disks.map((disk) => [disk.diskId, disk.usedBytes] as const),
    ),
  );
  if (known.size === 0) return null;
  const mean = [...known.values()].reduce((sum, bytes) => sum + bytes, 0) / known.size;
  return Math.round(
    disksOf(map, nodes).reduce((sum, diskId) => sum + (known.get(diskId) ?? mean), 0),
  );
}

/**
 * Fraction of the bytes to repair that must wait, because the shard's target disk is not writable,
 * or fewer than k other shards are readable. Null when the work is unknown. Pure.
 */
export function waitingShare(
  map: ClusterMap,
  entries: readonly OutboxEntry[] | undefined,
): number | null {
  if (entries === undefined) return null;
  let [waiting, total] = [0, 0];
  for (const { blob, shardIndexes } of entries) {
    const slots = map.groups.get(blob.pgId)?.slots ?? [];
    const { shardSizeBytes } = stripeLayout(blob.sizeBytes, blob.profile, blob.blockBytes);
    const readable = slots.filter(
      (diskId, slot) => !shardIndexes.includes(slot) && isDiskReadable(map, diskId),
    ).length;
    const stuck = shardIndexes.filter(
      (index) => readable < blob.profile.k || !isDiskWritable(map, slots[index] ?? ''),
    ).length;
    waiting += stuck * shardSizeBytes;
    total += shardIndexes.length * shardSizeBytes;
  }
  return total === 0 ? 0 : waiting / total;
}

/** Counts the repair queue's blobs with more missing shards than parity ones; null if unknown. */
export function blobsBeyondRepair(
  map: ClusterMap | null,
  entries: readonly OutboxEntry[] | undefined,
): number | null {
  if (map === null || entries === undefined) return null;
  return entries.filter((entry) => isBeyondRepair(map, entry)).length;
}

/** True if a blob's shards queued for repair, plus those on lost disks, exceed its parity count. */
export function isBeyondRepair(map: ClusterMap, { blob, shardIndexes }: OutboxEntry): boolean {
  const slots = map.groups.get(blob.pgId)?.slots ?? [];
  return isBeyondParity(map, { slots, profile: blob.profile }, shardIndexes);
}
