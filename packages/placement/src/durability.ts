import { countEach, counted, getOrAdd, groupBy, required } from '@azimuth/common';

import { isDiskReadable } from './cluster-map';
import type { ClusterMap, DiskId, NodeId, PlacementGroup, ZoneId } from './cluster-map';
import { describeSurvival, survivedLosses } from './survived-losses';

/**
 * Computes exactly which losses a blob survives with its present shards. `degraded`: shards are
 * missing. `at-risk`: no further shard may be lost. `lost`: fewer than k shards can be read now,
 * but shards on nodes that are down may return.
 */
export function blobSurvival(
  map: ClusterMap,
  group: Pick<PlacementGroup, 'slots' | 'profile'>,
  presentSlots: Iterable<number>,
) {
  const { k, m } = group.profile;
  const disks = [...new Set(presentSlots)]
    .map((slot) => map.disks.get(group.slots[slot] ?? ''))
    .filter((disk) => disk !== undefined);
  const spareShards = disks.length - k;
  const zones = [...new Set(disks.map(({ zone }) => zone))].sort();
  const losses = survivedLosses(disks, k);
  return {
    shardsPresent: disks.length,
    shardsTotal: k + m,
    /** Shards (and so disks) that may still be lost. Negative when the blob cannot be read. */
    spareShards,
    losses,
    /** Zones whose loss alone would make the blob unreadable. */
    fatalZones: zones.filter((lost) => disks.filter(({ zone }) => zone !== lost).length < k),
    risk: riskOf(spareShards, m),
    text: `${k}+${m}, ${disks.length} of ${k + m} shards: ${describeSurvival(losses)}`,
  };
}

function riskOf(spareShards: number, m: number): 'none' | 'degraded' | 'at-risk' | 'lost' {
  if (spareShards < 0) return 'lost';
  if (spareShards === 0) return 'at-risk';
  return spareShards < m ? 'degraded' : 'none';
}

/** Why a placement group has, or may soon have, less redundancy than its profile promises. */
export type RiskReason =
  | { readonly kind: 'reduced' }
  | { readonly kind: 'zone-down'; readonly zone: ZoneId; readonly slots: number }
  | { readonly kind: 'node-down'; readonly nodeId: NodeId; readonly slots: number }
  | { readonly kind: 'disk-state'; readonly diskId: DiskId; readonly state: string }
  | { readonly kind: 'backfill'; readonly slot: number; readonly targetDiskId: DiskId }
  | { readonly kind: 'missing'; readonly slots: readonly number[] };

/**
 * Returns which further failures a placement group can survive, not counting disks that are still
 * being backfilled. To assess a single blob, pass the shards that it lacks as `missingSlots`.
 */
export function groupDurability(
  map: ClusterMap,
  group: Omit<PlacementGroup, 'pgId' | 'state'>,
  missingSlots: readonly number[] = [],
) {
  const live = group.slots.flatMap((diskId, slot) =>
    isDiskReadable(map, diskId) && !missingSlots.includes(slot) ? [slot] : [],
  );
  const zoneOf = (slot: number): ZoneId => map.disks.get(group.slots[slot] ?? '')?.zone ?? '?';
  const allSlots = group.slots.map((_disk, slot) => slot);
  const zones = [...new Set(allSlots.map(zoneOf))].sort().map((zone) => ({
    zone,
    /** The number of this zone's shards that are readable now. */
    live: live.filter((slot) => zoneOf(slot) === zone).length,
    slots: allSlots.filter((slot) => zoneOf(slot) === zone).length,
  }));
  const reasons = riskReasons(map, group, missingSlots);
  return { zones, survival: blobSurvival(map, group, live), reasons };
}

/**
 * Partitions placement groups into classes with equal fault tolerance: the same profile and shard
 * distribution over zones and nodes. Thousands of groups form a few classes, each computed once.
 */
export function survivalClasses(map: ClusterMap, groups: readonly PlacementGroup[]) {
  const locations = new Map<DiskId, { zoneIndex: number; liveNode: NodeId | null }>();
  const zoneIndexes = new Map<ZoneId, number>();
  for (const { diskId, zone, nodeId } of map.disks.values()) {
    const zoneIndex = getOrAdd(zoneIndexes, zone, () => zoneIndexes.size);
    locations.set(diskId, { zoneIndex, liveNode: isDiskReadable(map, diskId) ? nodeId : null });
  }
  const shapeOf = ({ profile, slots }: PlacementGroup): string => {
    const own = slots.map((diskId) => locations.get(diskId));
    const labels = own.map((location) => {
      if (location === undefined) return -1;
      let live = 0;
      for (const other of own) if (other?.liveNode === location.liveNode) live += 1;
      return location.zoneIndex + zoneIndexes.size * (location.liveNode === null ? 0 : live);
    });
    return `${profile.k}+${profile.m} ${labels.sort((a, b) => a - b).join()}`;
  };
  return [...groupBy(groups, shapeOf).values()].map((alike) => {
    const { zones, survival } = groupDurability(map, required(alike[0], 'group'));
    return { groups: alike, zones, survival };
  });
}

/** True when the disk is unknown, unhealthy, or on a node that is down. */
export function isDiskAtRisk(map: ClusterMap, diskId: DiskId): boolean {
  const disk = map.disks.get(diskId);
  return disk === undefined || !isSafe(disk.state) || map.nodes.get(disk.nodeId)?.state === 'down';
}

/** True for a disk state that does not endanger data. A full disk is as safe as any other. */
function isSafe(diskState: string): boolean {
  return diskState === 'online' || diskState === 'full';
}

/** Lists why a placement group is at risk, largest scope first: zones, nodes, disks, shards. */
function riskReasons(
  map: ClusterMap,
  group: Omit<PlacementGroup, 'pgId' | 'state'>,
  missingSlots: readonly number[],
): RiskReason[] {
  const disks = group.slots.map((diskId) => ({ diskId, disk: map.disks.get(diskId) }));
  const downNodes = countEach(
    disks
      .map(({ disk }) => map.nodes.get(disk?.nodeId ?? ''))
      .filter((node) => node?.state === 'down')
      .map((node) => node?.nodeId ?? ''),
  );
  const zoneOfNode = (nodeId: NodeId): ZoneId => map.nodes.get(nodeId)?.zone ?? '?';
  const downZones = [...new Set([...downNodes.keys()].map(zoneOfNode))].filter((zone) =>
    [...map.nodes.values()].every((node) => node.zone !== zone || node.state === 'down'),
  );
  const slotsOfZone = (zone: ZoneId): number =>
    disks.filter(({ disk }) => disk?.zone === zone).length;
  const nodes = [...downNodes].filter(([nodeId]) => !downZones.includes(zoneOfNode(nodeId)));
  return [
    ...downZones.map((zone) => ({ kind: 'zone-down' as const, zone, slots: slotsOfZone(zone) })),
    ...nodes.map(([nodeId, slots]) => ({ kind: 'node-down' as const, nodeId, slots })),
    ...disks
      .map(({ diskId, disk }) => ({ diskId, state: disk?.state ?? 'unknown' }))
      .filter(({ state }) => !isSafe(state))
      .map((disk) => ({ kind: 'disk-state' as const, ...disk })),
    ...(missingSlots.length === 0 ? [] : [{ kind: 'missing' as const, slots: missingSlots }]),
    ...(group.backfill === null ? [] : [{ kind: 'backfill' as const, ...group.backfill }]),
    ...(group.isReduced ? [{ kind: 'reduced' as const }] : []),
  ];
}

export function describeReason(reason: RiskReason): string {
  switch (reason.kind) {
    case 'zone-down':
      return `zone ${reason.zone} is down with ${counted(reason.slots, 'shard')}`;
    case 'node-down':
      return `node ${reason.nodeId} is down with ${counted(reason.slots, 'shard')}`;
    case 'disk-state':
      return `disk ${reason.diskId.slice(0, 8)} is ${reason.state}`;
    case 'missing':
      return `shard${reason.slots.length === 1 ? '' : 's'} ${reason.slots.join(', ')} missing`;
    case 'backfill':
      return `slot ${reason.slot} is being moved to disk ${reason.targetDiskId.slice(0, 8)}`;
    case 'reduced':
      return 'reduced profile, to be re-striped';
  }
}
