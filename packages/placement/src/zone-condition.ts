import { countEach, counted, getOrAdd } from '@azimuth/common';

import type { ClusterMap, DiskId, PlacementGroup, Profile, ZoneId } from './cluster-map';
import { worstNodes } from './survived-losses';

/** Why a list of slots cannot become a placement group. */
export type ZoneConditionProblem =
  | { readonly kind: 'wrong-slot-count'; readonly expected: number; readonly actual: number }
  | { readonly kind: 'unknown-disk'; readonly diskId: DiskId }
  | { readonly kind: 'repeated-disk'; readonly diskId: DiskId }
  | { readonly kind: 'too-many-in-zone'; readonly zone: ZoneId; readonly slots: number }
  | { readonly kind: 'outside-zone'; readonly diskId: DiskId };

/**
 * P1: a placement group has k + m distinct disks (data + parity), and no zone holds more than m of
 * them, so that its data survives the loss of any one zone. Returns null when this holds.
 *
 * In a cluster created with a single zone, the limit of m applies per node instead. The same goes
 * for a group confined to `zone`, or per disk if that zone has a single node. Only such a confined
 * group may store a single copy without any redundancy.
 */
export function zoneConditionProblem(
  map: ClusterMap,
  profile: Profile,
  slots: readonly DiskId[],
  zone?: ZoneId,
): ZoneConditionProblem | null {
  const expected = profile.k + profile.m;
  if (slots.length !== expected) {
    return { kind: 'wrong-slot-count', expected, actual: slots.length };
  }
  const seen = new Set<DiskId>();
  const perDomain = new Map<string, number>();
  for (const diskId of slots) {
    const domain = failureDomainOf(map, diskId, zone);
    if (domain === null) return { kind: 'unknown-disk', diskId };
    if (zone !== undefined && map.disks.get(diskId)?.zone !== zone) {
      return { kind: 'outside-zone', diskId };
    }
    if (seen.has(diskId)) return { kind: 'repeated-disk', diskId };
    seen.add(diskId);
    const count = (perDomain.get(domain) ?? 0) + 1;
    perDomain.set(domain, count);
    const isOnlyCopy = zone !== undefined && expected === 1;
    if (count > profile.m && !isOnlyCopy)
      return { kind: 'too-many-in-zone', zone: domain, slots: count };
  }
  return null;
}

/**
 * Returns the unit whose loss must be survived: the zone, or the node in a cluster with one zone.
 * For a group inside one `zone`, it is the node, or the disk when the zone has a single node.
 */
export function failureDomainOf(map: ClusterMap, diskId: DiskId, zone?: ZoneId): string | null {
  const disk = map.disks.get(diskId);
  if (disk === undefined) return null;
  if (zone !== undefined) return isZoneOfOneNode(map, zone) ? disk.diskId : disk.nodeId;
  return map.settings.zones.length > 1 ? disk.zone : disk.nodeId;
}

const zonesOfOneNode = new WeakMap<ClusterMap['disks'], Map<ZoneId, boolean>>();

function isZoneOfOneNode({ disks }: ClusterMap, zone: ZoneId): boolean {
  const known = getOrAdd(zonesOfOneNode, disks, () => new Map());
  return getOrAdd(known, zone, () => {
    const inZone = [...disks.values()].filter((disk) => disk.zone === zone);
    return new Set(inZone.map(({ nodeId }) => nodeId)).size <= 1;
  });
}

/**
 * Returns how many more nodes can fail after the loss of one failure domain, in the worst case,
 * with k shards still left. -1 if the loss of a domain alone can leave fewer than k.
 */
export function nodesBesideDomain(
  map: ClusterMap,
  profile: Profile,
  slots: readonly DiskId[],
  zone?: ZoneId,
): number {
  const placed = slots
    .map((diskId) => ({ domain: failureDomainOf(map, diskId, zone), disk: map.disks.get(diskId) }))
    .filter(({ domain }) => domain !== null);
  let fewest = placed.length >= profile.k ? Number.POSITIVE_INFINITY : -1;
  for (const lost of new Set(placed.map(({ domain }) => domain))) {
    const left = placed.filter(({ domain }) => domain !== lost);
    const perNode = countEach(left.map(({ disk }) => disk?.nodeId));
    fewest = Math.min(fewest, worstNodes([...perNode.values()], left.length - profile.k));
  }
  return Number.isFinite(fewest) ? fewest : -1;
}

/** How many node failures, on top of a lost zone, the cluster is configured to survive. */
export function promisedNodes({ settings }: Pick<ClusterMap, 'settings'>): number {
  return settings.survive === 'zone+1' ? 1 : 0;
}

/** Node losses to survive on top of a zone loss; 0 for a placement group within a single zone. */
export function promisedNodesOf(
  map: Pick<ClusterMap, 'settings'>,
  { zone }: Pick<PlacementGroup, 'zone'>,
): number {
  return zone === undefined ? promisedNodes(map) : 0;
}

/**
 * Returns why a k+m profile cannot survive losing a zone plus `nodesBeside` nodes, or null if it
 * can. Always null for a cluster with one zone.
 */
export function profileProblem(
  profile: Profile,
  zoneCount: number,
  nodesBeside: number,
): string | null {
  const { k, m } = profile;
  if (zoneCount <= 1) return null;
  const perZone = Math.ceil((k + m) / zoneCount);
  if (perZone + nodesBeside <= m) return null;
  const beside = nodesBeside > 0 ? ` and ${counted(nodesBeside, 'more node')}` : '';
  return (
    `${k}+${m} over ${zoneCount} zones puts ${counted(perZone, 'shard')} into one zone; ` +
    `the loss of a zone${beside} needs ${perZone + nodesBeside} parity shards, but there are ${m}`
  );
}
