import { lowerBound, required } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { countSlots, isDiskWritable, isGroupWritable, leavingIntent } from './cluster-map';
import type { ClusterMap, DiskId, PlacementGroup, Profile, Usage, ZoneId } from './cluster-map';
import { TopologyCache } from './topology-cache';
import { failureDomainOf, nodesBesideDomain, promisedNodesOf } from './zone-condition';

/** The kind of a placement group: `erasure` for large bodies, `replica` for small ones. */
export type GroupKind = 'erasure' | 'replica';

/** Returns `replica` for a profile with k = 1, and `erasure` for all others. */
export function kindOfProfile(profile: Profile): GroupKind {
  return profile.k === 1 ? 'replica' : 'erasure';
}

/** Returns the configured k+m for a kind of placement group. Even `erasure` may have k = 1. */
export function profileOfKind({ settings }: ClusterMap, kind: GroupKind): Profile {
  return kind === 'erasure' ? settings.erasureProfile : settings.replicaProfile;
}

/**
 * True if a blob written to `group` must be rewritten later: the group has fewer shards than
 * configured, or is not of the wanted `kind` (erasure-coded or replicated). One-zone groups are
 * exempt from the second test, as their zone may have too few nodes for erasure coding.
 */
export function isReducedIn(group: PlacementGroup, kind: GroupKind): boolean {
  return group.isReduced || (group.zone === undefined && kindOfProfile(group.profile) !== kind);
}

/**
 * What writes do when an outage prevents the configured redundancy: `reduced` continues with less
 * redundancy, and `strict` rejects them.
 */
export type OutagePolicy = 'strict' | 'reduced';

/**
 * Where the shards of a blob lie: `zones` spreads them over all zones, so that the blob survives
 * the loss of any one. With `one-zone`, the blob may lie in one zone and be lost with it.
 */
export type Spread = 'zones' | 'one-zone';

export interface WriteGroupChoice {
  readonly kind: GroupKind;
  /** True for disks that this process recently saw fail, before the cluster map shows it. */
  isSuspect(diskId: DiskId): boolean;
  /** Excludes placement groups that have reduced redundancy or any unusable disk. */
  readonly fullyWritableOnly?: boolean | undefined;
  /** Ids of the placement groups that this write has already tried. */
  readonly excluded?: ReadonlySet<number> | undefined;
  /** Allows one-zone placement groups, preferring this zone. Absent: only multi-zone groups. */
  readonly oneZoneFrom?: ZoneId | undefined;
  readonly random: Random;
}

/**
 * Chooses a placement group for a new blob; null when none can store it durably enough now.
 *
 * It prefers a normal group with all disks usable, then a reduced-redundancy one, then the one with
 * the fewest unusable disks. A large blob is replicated only if no erasure-coded group can take it.
 * Ties are broken at random, weighted by free space, so gateways need no coordination.
 *
 * A write that allows single-zone storage prefers groups in the zone `oneZoneFrom`, then groups in
 * another single zone, then multi-zone groups.
 */
export function chooseWriteGroup(map: ClusterMap, choice: WriteGroupChoice): PlacementGroup | null {
  const { kind, fullyWritableOnly = false, oneZoneFrom, excluded, random } = choice;
  const usual = usualGroups.get(
    map,
    `${kind}/${String(fullyWritableOnly)}/${oneZoneFrom ?? ''}`,
    () =>
      bestGroups(map, map.groups.values(), {
        kind,
        fullyWritableOnly,
        oneZoneFrom,
        isSuspect: () => false,
      }),
  );
  // Fast path: draw from the cached top-ranked placement groups. That ranking ignores `excluded`
  // and recent disk failures, so check those here.
  for (let draws = 0; draws < DRAWS_MAX; draws += 1) {
    const group = draw(usual, random);
    if (group === null) return null;
    if (excluded?.has(group.pgId) === true) continue;
    if (!group.slots.some((diskId) => choice.isSuspect(diskId))) return group;
  }
  return draw(bestGroups(map, sampleOf(usual.possible, random), choice), random);
}

function sampleOf(groups: readonly PlacementGroup[], random: Random): Iterable<PlacementGroup> {
  if (groups.length <= RANKED_MAX) return groups;
  const pick = (): PlacementGroup => required(groups[random.below(groups.length)], 'group');
  return new Set(Array.from({ length: RANKED_MAX }, pick));
}

type GroupCriteria = Omit<WriteGroupChoice, 'random'>;

/** The best placement groups for a write, and their cumulative weights (`ends`), if weighted. */
interface Candidates {
  readonly groups: readonly PlacementGroup[];
  readonly ends: readonly number[] | null;
  /** All placement groups that can take the write, not only the best ones. */
  readonly possible: readonly PlacementGroup[];
}

const usualGroups = new TopologyCache<Candidates>();
/** Random tries to find a usable placement group among the best, before considering others. */
const DRAWS_MAX = 16;
/**
 * Most placement groups to rank for one write, which bounds CPU use while a zone is unreachable. A
 * random sample of this size misses the best 5 % once in 500,000 times.
 */
const RANKED_MAX = 256;
/** Floor for a disk's estimated free fraction, so that a wrong estimate never excludes a disk. */
const FREE_SHARE_MIN = 0.01;

function bestGroups(
  map: ClusterMap,
  among: Iterable<PlacementGroup>,
  criteria: GroupCriteria,
): Candidates {
  const possible: PlacementGroup[] = [];
  let groups: PlacementGroup[] = [];
  let bestRank = Number.POSITIVE_INFINITY;
  const ids = [...map.disks.keys()];
  const disks = {
    usable: new Set(ids.filter((id) => isDiskWritable(map, id) && !criteria.isSuspect(id))),
    leaving: new Set(ids.filter((id) => leavingIntent(map, id) !== null)),
  };
  for (const group of among) {
    if (group.state !== 'active' || criteria.excluded?.has(group.pgId) === true) continue;
    const rank = writeRank(map, group, criteria, disks);
    if (rank === null) continue;
    possible.push(group);
    if (rank > bestRank) continue;
    if (rank < bestRank) groups = [];
    bestRank = rank;
    groups.push(group);
  }
  return {
    groups,
    possible,
    ends: map.usage === undefined ? null : cumulativeWeights(map, map.usage, groups),
  };
}

/** Returns running totals of the groups' weights, for a random draw that favors emptier disks. */
function cumulativeWeights(
  map: ClusterMap,
  usage: Usage,
  groups: readonly PlacementGroup[],
): number[] {
  const freeOfSlot = new Map<DiskId, number>();
  for (const [diskId, slots] of countSlots(groups)) {
    const capacityBytes = Math.max(1, map.disks.get(diskId)?.capacityBytes ?? 1);
    const freeBytes = capacityBytes - (usage.diskBytes.get(diskId) ?? 0);
    freeOfSlot.set(diskId, Math.max(freeBytes, FREE_SHARE_MIN * capacityBytes) / slots);
  }
  let end = 0;
  const least = (bytes: number, id: DiskId): number => Math.min(bytes, freeOfSlot.get(id) ?? 0);
  return groups.map(({ slots }) => (end += slots.reduce(least, Number.POSITIVE_INFINITY)));
}

function draw({ groups, ends }: Candidates, random: Random): PlacementGroup | null {
  if (ends === null) return groups[random.below(Math.max(1, groups.length))] ?? null;
  return groups[lowerBound(ends, random.next() * (ends.at(-1) ?? 0))] ?? null;
}

/**
 * Penalties: a write picks the placement group with the lowest total. An unusable disk costs more
 * than reduced redundancy, because it causes repair. A draining disk only adds data to move.
 */
const LEAVING_RANK = 1;
const REDUCED_RANK = 2;
const SLOT_OUT_RANK = 4;
const OTHER_KIND_RANK = 1_000;
/** Penalty for replicating a large one-zone blob. It is below that for using another zone. */
const COPIES_RANK = 2;
const OTHER_ZONE_RANK = 4;
const ONE_ZONE_SLOT_OUT_RANK = 8;
const SPREAD_RANK = 10_000;

/** Ranks a placement group for a write: 0 is best, and null means that it cannot take it. */
function writeRank(
  map: ClusterMap,
  group: PlacementGroup,
  choice: GroupCriteria,
  disks: Readonly<Record<'usable' | 'leaving', ReadonlySet<DiskId>>>,
): number | null {
  const isForAll = group.zone === undefined || group.interim !== undefined;
  if (!isForAll && choice.oneZoneFrom === undefined) return null;
  const isOtherKind = kindOfProfile(group.profile) !== choice.kind;
  if (isOtherKind && choice.kind === 'replica') return null;
  const usable: number[] = [];
  group.slots.forEach((diskId, slot) => {
    if (disks.usable.has(diskId)) usable.push(slot);
  });
  const slotsOut = group.slots.length - usable.length;
  if (choice.fullyWritableOnly === true && (slotsOut > 0 || group.isReduced)) return null;
  // A multi-zone group with all disks usable survives a zone loss by construction, so skip that
  // check here. The write itself still checks which shards were acknowledged.
  const isWritableAndSpread = slotsOut === 0 && group.zone === undefined;
  if (!isWritableAndSpread && !isZoneSafe(map, group, usable)) return null;
  const isLeaving = group.slots.some((diskId) => disks.leaving.has(diskId));
  const rank = (isLeaving ? LEAVING_RANK : 0) + rankOfLocation(group, choice, slotsOut);
  return isOtherKind ? rank + (group.zone === undefined ? OTHER_KIND_RANK : COPIES_RANK) : rank;
}

function rankOfLocation(group: PlacementGroup, choice: GroupCriteria, slotsOut: number): number {
  if (group.zone !== undefined) {
    const isOtherZone = group.zone !== choice.oneZoneFrom;
    return (isOtherZone ? OTHER_ZONE_RANK : 0) + ONE_ZONE_SLOT_OUT_RANK * slotsOut;
  }
  return (
    (choice.oneZoneFrom === undefined ? 0 : SPREAD_RANK) +
    (group.isReduced ? REDUCED_RANK : 0) +
    SLOT_OUT_RANK * slotsOut
  );
}

/**
 * True if some placement group of `kind` (erasure-coded or replicated) has full redundancy and only
 * writable disks. If `spread` is `one-zone`, one-zone groups of either kind count too.
 */
export function hasWritableGroup(
  map: ClusterMap,
  kind: GroupKind,
  spread: Spread = 'zones',
): boolean {
  return writableGroups.get(map, `${kind}/${spread}`, () => findsWritableGroup(map, kind, spread));
}

const writableGroups = new TopologyCache<boolean>();

function findsWritableGroup(map: ClusterMap, kind: GroupKind, spread: Spread): boolean {
  for (const group of map.groups.values()) {
    if (group.state !== 'active' || group.isReduced) continue;
    if (group.zone !== undefined) {
      if (spread === 'one-zone' && isGroupWritable(map, group)) return true;
      continue;
    }
    if (kindOfProfile(group.profile) === kind && isGroupWritable(map, group)) return true;
  }
  return false;
}

/**
 * True if a write may be acknowledged once the shards in `ackedSlots` are durable: k of them must
 * remain after the loss of any one zone.
 *
 * With the setting `survive: zone+1`, they must also survive the loss of one more node, unless the
 * placement group could not do that even with all its shards. If the cluster or the group lies in
 * one zone, the rule applies to nodes instead of zones, or to disks if the group's zone has a
 * single node. With a single disk, its one copy is enough.
 */
export function isZoneSafe(
  map: ClusterMap,
  group: Pick<PlacementGroup, 'slots' | 'profile' | 'zone'>,
  ackedSlots: Iterable<number>,
): boolean {
  const perDomain = new Map<string, number>();
  const counted = new Set<number>();
  for (const slot of ackedSlots) {
    const diskId = group.slots[slot];
    const domain = diskId === undefined ? null : failureDomainOf(map, diskId, group.zone);
    if (domain === null || counted.has(slot)) continue;
    counted.add(slot);
    perDomain.set(domain, (perDomain.get(domain) ?? 0) + 1);
  }
  if (group.zone !== undefined && group.slots.length === 1) return counted.size === 1;
  const worst = Math.max(0, ...perDomain.values());
  if (counted.size - worst < group.profile.k) return false;
  const promised = promisedNodesOf(map, group);
  if (promised === 0) return true;
  const acked = [...counted].map((slot) => group.slots[slot] as DiskId);
  const possible = nodesBesideDomain(map, group.profile, group.slots);
  return nodesBesideDomain(map, group.profile, acked) >= Math.min(promised, possible);
}
