import { lowerBound, required } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { countSlots, isDiskWritable, isGroupWhole, leavingIntent } from './cluster-map';
import type { ClusterMap, DiskId, PlacementGroup, Profile, Usage, ZoneId } from './cluster-map';
import { TopologyCache } from './topology-cache';
import { failureDomainOf, nodesBesideDomain, promisedNodesOf } from './zone-condition';

/** `erasure` for large bodies, `replica` for small ones. */
export type GroupKind = 'erasure' | 'replica';

/** Groups with k = 1 are replica groups, reduced or not. All others hold erasure-coded blobs. */
export function kindOfProfile(profile: Profile): GroupKind {
  return profile.k === 1 ? 'replica' : 'erasure';
}

/** The profile that the settings have for a kind. It may be one of copies also for `erasure`. */
export function profileOfKind({ settings }: ClusterMap, kind: GroupKind): Profile {
  return kind === 'erasure' ? settings.erasureProfile : settings.replicaProfile;
}

/**
 * True when a blob of this kind must move from `group` to a normal group later. Inside one zone,
 * copies are not reduced, because its nodes may allow nothing else.
 */
export function isReducedIn(group: PlacementGroup, kind: GroupKind): boolean {
  return group.isReduced || (group.zone === undefined && kindOfProfile(group.profile) !== kind);
}

/**
 * How writes behave when no whole normal group is left. `reduced` continues with the declared
 * reduced profile. `strict` refuses writes until there is a whole normal group.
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
  /** Allows only normal groups with every slot usable: see `OutagePolicy`. */
  readonly wholeOnly?: boolean | undefined;
  /** Groups that this write has already tried. */
  readonly excluded?: ReadonlySet<number> | undefined;
  /**
   * Allows groups whose slots are all in one zone, and names the preferred zone. Absent: only
   * groups that are spread over the zones.
   */
  readonly oneZoneFrom?: ZoneId | undefined;
  readonly random: Random;
}

/**
 * Chooses a group for a new blob; null when no group can take a zone-safe write now.
 *
 * The order of preference is: a normal group with every slot usable, a reduced group with every
 * slot usable, then the zone-safe group with the fewest unusable slots. A large body goes to a
 * replica group only when no erasure group can take it. Equal groups are chosen at random, by the
 * free space of their disks, so that gateways spread their writes without coordination.
 *
 * With `oneZoneFrom`, groups in that zone come first, then groups in other zones, so that the
 * outage of a zone costs nothing. A spread group, which is safer, is used only when no zone has a
 * group.
 */
export function chooseWriteGroup(map: ClusterMap, choice: WriteGroupChoice): PlacementGroup | null {
  const { kind, wholeOnly = false, oneZoneFrom, excluded, random } = choice;
  const usual = usualGroups.get(map, `${kind}/${String(wholeOnly)}/${oneZoneFrom ?? ''}`, () =>
    bestGroups(map, map.groups.values(), { kind, wholeOnly, oneZoneFrom, isSuspect: () => false }),
  );
  // What only this writer knows makes no group better, so a usual one that it spares is the best.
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

type Wish = Omit<WriteGroupChoice, 'random'>;

/** Equally good groups. `ends` adds up their weights; null gives all the same weight. */
interface Candidates {
  readonly groups: readonly PlacementGroup[];
  readonly ends: readonly number[] | null;
  /** Also the worse groups that can take the write. */
  readonly possible: readonly PlacementGroup[];
}

const usualGroups = new TopologyCache<Candidates>();
/** After this many groups that a write must avoid, it ranks the groups by itself. */
const DRAWS_MAX = 16;
/**
 * Of more groups, it ranks a sample, because each write does this while its gateway is cut off from
 * a zone. The sample lacks the best twentieth of the groups once in 500,000 times.
 */
const RANKED_MAX = 256;
/** The usage is only an estimate. A disk says by itself when it is full. */
const FREE_SHARE_MIN = 0.01;

function bestGroups(map: ClusterMap, among: Iterable<PlacementGroup>, wish: Wish): Candidates {
  const possible: PlacementGroup[] = [];
  let groups: PlacementGroup[] = [];
  let bestRank = Number.POSITIVE_INFINITY;
  const ids = [...map.disks.keys()];
  const disks = {
    usable: new Set(ids.filter((id) => isDiskWritable(map, id) && !wish.isSuspect(id))),
    leaving: new Set(ids.filter((id) => leavingIntent(map, id) !== null)),
  };
  for (const group of among) {
    if (group.state !== 'active' || wish.excluded?.has(group.pgId) === true) continue;
    const rank = writeRank(map, group, wish, disks);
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
    ends: map.usage === undefined ? null : addUpRoom(map, map.usage, groups),
  };
}

/** A disk shares its free bytes among its slots. The slot with the least room limits a group. */
function addUpRoom(map: ClusterMap, usage: Usage, groups: readonly PlacementGroup[]): number[] {
  const room = new Map<DiskId, number>();
  for (const [diskId, slots] of countSlots(groups)) {
    const capacityBytes = Math.max(1, map.disks.get(diskId)?.capacityBytes ?? 1);
    const freeBytes = capacityBytes - (usage.diskBytes.get(diskId) ?? 0);
    room.set(diskId, Math.max(freeBytes, FREE_SHARE_MIN * capacityBytes) / slots);
  }
  let end = 0;
  const least = (bytes: number, id: DiskId): number => Math.min(bytes, room.get(id) ?? 0);
  return groups.map(({ slots }) => (end += slots.reduce(least, Number.POSITIVE_INFINITY)));
}

function draw({ groups, ends }: Candidates, random: Random): PlacementGroup | null {
  if (ends === null) return groups[random.below(Math.max(1, groups.length))] ?? null;
  return groups[lowerBound(ends, random.next() * (ends.at(-1) ?? 0))] ?? null;
}

/**
 * An unusable slot weighs more than a reduced profile, because a blob in a whole group needs no
 * repair. A slot that will move weighs least, because it only adds data to move.
 */
const LEAVING_RANK = 1;
const REDUCED_RANK = 2;
const SLOT_OUT_RANK = 4;
const OTHER_KIND_RANK = 1_000;
/**
 * For groups in one zone. Its nodes often allow only copies, which is no reason to use another
 * zone.
 */
const COPIES_RANK = 2;
const OTHER_ZONE_RANK = 4;
const ONE_ZONE_SLOT_OUT_RANK = 8;
const SPREAD_RANK = 10_000;

/** Lower is better, 0 is best. Null for a group that cannot take the write. */
function writeRank(
  map: ClusterMap,
  group: PlacementGroup,
  choice: Wish,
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
  if (choice.wholeOnly === true && (slotsOut > 0 || group.isReduced)) return null;
  // The zone condition makes a whole spread group safe. The write checks its shards in any case.
  const isWholeAndSpread = slotsOut === 0 && group.zone === undefined;
  if (!isWholeAndSpread && !isZoneSafe(map, group, usable)) return null;
  const isLeaving = group.slots.some((diskId) => disks.leaving.has(diskId));
  const rank = (isLeaving ? LEAVING_RANK : 0) + rankOfPlace(group, choice, slotsOut);
  return isOtherKind ? rank + (group.zone === undefined ? OTHER_KIND_RANK : COPIES_RANK) : rank;
}

function rankOfPlace(group: PlacementGroup, choice: Wish, slotsOut: number): number {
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
 * True while a normal group of the kind can take every shard. `strict` buckets wait for this. With
 * the spread `one-zone`, groups in one zone count too.
 */
export function hasWholeGroup(map: ClusterMap, kind: GroupKind, spread: Spread = 'zones'): boolean {
  return wholeGroups.get(map, `${kind}/${spread}`, () => findsWholeGroup(map, kind, spread));
}

const wholeGroups = new TopologyCache<boolean>();

function findsWholeGroup(map: ClusterMap, kind: GroupKind, spread: Spread): boolean {
  for (const group of map.groups.values()) {
    if (group.state !== 'active' || group.isReduced) continue;
    if (group.zone !== undefined) {
      if (spread === 'one-zone' && isGroupWhole(map, group)) return true;
      continue;
    }
    if (kindOfProfile(group.profile) === kind && isGroupWhole(map, group)) return true;
  }
  return false;
}

/**
 * The acknowledgement rule. The shards of `ackedSlots` are durable. After the loss of any one zone,
 * k of them must remain. Only zones with acknowledged shards matter, so a zone that is out does not
 * count.
 *
 * In a cluster with one zone, the rule applies to nodes instead. With the promise `zone+1`, one
 * more node may be lost as well. This is not required when the group cannot survive that even with
 * all its shards, for example a reduced group over few nodes. For a group in one zone, the rule
 * applies to its nodes, or to its disks when the zone has a single node. A cluster with a single
 * disk can only require its one copy.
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
