import { addTo, sumOf } from '@azimuth/common';

import { kindOfProfile, profileOfKind } from './choose-write-group';
import type { GroupKind } from './choose-write-group';
import { groupClasses, mapOfClass } from './class-map';
import { awaitsZones, countSlots, isGroupWritable, shardCount } from './cluster-map';
import type { ClusterMap, DiskId, GroupState, PlacementGroup, Profile } from './cluster-map';
import { hasFormerProfile, isSuperseded } from './former-profile';
import { groupsToSpread, OPEN_PER_PLAN_MAX, slotsPerDisk } from './group-plan';
import type { GroupDraft, GroupPlan, GroupPlanOptions } from './group-plan';
import {
  addLoad,
  disksInService,
  loadOfDisks,
  placeSlots,
  slotsPerDomain,
  writableDisks,
} from './place-slots';
import type { DisksByDomain } from './place-slots';
import { hasSlotToMove, planMoves } from './plan-moves';
import { isToBeEmptied, planOneZone } from './plan-one-zone';
import { reducedProfile } from './reduced-profile';

/** Maximum number of placement groups, so that a planner bug cannot create them endlessly. */
export const GROUPS_MAX = 65_536;
/**
 * From this many placement groups on, none are added just to spread data over more disks. The rest
 * of `GROUPS_MAX` is kept for the groups that take writes during outages.
 */
const SPREADING_GROUPS_MAX = GROUPS_MAX / 2;
/** Most placement groups that one plan creates, and most that it closes to new writes. */
const CHANGES_PER_PLAN_MAX = 1_000;
/** When placement groups are added to take writes in an outage, each live disk joins this many. */
const OUTAGE_SLOTS_PER_DISK = 2;

/** Plans the next changes to placement groups. Pure. Converges after a few applied plans. */
export function planGroups(map: ClusterMap, options: GroupPlanOptions): GroupPlan {
  const plans = groupClasses(map).map((name) => planClass(map, name, options));
  const openMax = Math.max(0, Math.min(CHANGES_PER_PLAN_MAX, GROUPS_MAX - map.groups.size));
  return {
    open: plans.flatMap(({ open }) => open).slice(0, openMax),
    seal: plans.flatMap(({ seal }) => seal).slice(0, CHANGES_PER_PLAN_MAX),
    backfill: plans.flatMap(({ backfill }) => backfill),
    remove: plans.flatMap(({ remove }) => remove),
  };
}

function planClass(
  cluster: ClusterMap,
  storageClass: string | undefined,
  options: GroupPlanOptions,
): GroupPlan {
  const map = mapOfClass(cluster, storageClass);
  const seal = planProfile(map, storageClass ?? 'the cluster');
  const sealed =
    seal.length === 0 ? map : applyPlan(map, { open: [], seal, backfill: [], remove: [] });
  const hasOneZone =
    storageClass === undefined || options.oneZoneClasses?.includes(storageClass) === true;
  const oneZoneGroupsPerKind = hasOneZone ? options.oneZoneGroupsPerKind : 0;
  const hasCapacity = cluster.groups.size < SPREADING_GROUPS_MAX;
  const plan = planFamily(sealed, { ...options, oneZoneGroupsPerKind }, hasCapacity);
  const open = plan.open.map(({ group, reason }) => ({
    group: storageClass === undefined ? group : { ...group, storageClass },
    reason,
  }));
  return { ...plan, open, seal: [...plan.seal, ...seal] };
}

/** Seals placement groups whose k+m is no longer configured; unseals those whose k+m is again. */
function planProfile(map: ClusterMap, owner: string): GroupPlan['seal'] {
  const seal: GroupDraft['seal'] = [];
  for (const group of map.groups.values()) {
    const { pgId, state, backfill, isReduced, zone } = group;
    if (isReduced || zone !== undefined || backfill !== null) continue;
    const isSealed = hasFormerProfile(map, group);
    if (isSealed === (state === 'sealed')) continue;
    const reason = `${owner} has ${isSealed ? 'another profile now' : 'this profile again'}`;
    seal.push({ pgId, isSealed, reason });
  }
  return seal;
}

/** Plans the placement groups of one storage class, given its map from `mapOfClass`. */
function planFamily(map: ClusterMap, options: GroupPlanOptions, hasCapacity: boolean): GroupPlan {
  const { moves: backfill, isAtRest } = planMoves(map, options);
  // Finish rebalancing before opening more placement groups. Otherwise an added disk would be
  // overloaded: it would join the new groups and also take over its share of the existing ones.
  const maySpread = hasCapacity && isAtRest && (options.isSettled || map.usage === undefined);
  const { open, seal }: GroupDraft = { open: [], seal: [] };
  for (const kind of ['erasure', 'replica'] as const) {
    planKind(map, options, { kind, maySpread }, { open, seal });
  }
  const oneZone = planOneZone(map, options);
  open.push(...oneZone.open);
  // Sealing a single-zone placement group evacuates all its blobs. Hold off while a backfill is
  // planned for it, because replacing one disk may make the evacuation unnecessary.
  const moving = new Set(backfill.map(({ pgId }) => pgId));
  seal.push(...oneZone.seal.filter(({ pgId }) => !moving.has(pgId)));
  return {
    open,
    seal,
    backfill,
    remove: [...map.groups.values()]
      .filter((group) => options.drainedGroups.has(group.pgId) && isRemovable(map, group))
      .map(({ pgId }) => ({ pgId, reason: 'drained' })),
  };
}

/** True for a placement group that may be removed once it is proven empty. */
export function isRemovable(map: ClusterMap, group: PlacementGroup): boolean {
  const isRetired = group.isReduced && group.state === 'sealed';
  return isRetired || isToBeEmptied(group) || isSuperseded(map, group);
}

/** Returns the cluster map as it would be after the plan is committed. Pure. */
export function applyPlan(map: ClusterMap, plan: GroupPlan): ClusterMap {
  const groups = new Map(map.groups);
  const change = (pgId: number, changed: Partial<PlacementGroup>): void => {
    const group = groups.get(pgId);
    if (group !== undefined) groups.set(pgId, { ...group, ...changed });
  };
  let nextPgId = Math.max(0, ...groups.keys()) + 1;
  for (const { group } of plan.open) {
    groups.set(nextPgId, { ...group, pgId: nextPgId, state: 'active', backfill: null });
    nextPgId += 1;
  }
  for (const { pgId, isSealed } of plan.seal) {
    change(pgId, { state: isSealed ? 'sealed' : 'active' });
  }
  for (const { pgId, slot, targetDiskId } of plan.backfill) {
    change(pgId, { state: 'sealed', backfill: { slot, targetDiskId } });
  }
  for (const { pgId } of plan.remove) groups.delete(pgId);
  return { ...map, groups };
}

/**
 * A placement group's state after its backfill. One with reduced redundancy is meant only for
 * outages, so it stays sealed (closed for writes) until the planner needs it again.
 */
export function stateAfterBackfill({ isReduced }: PlacementGroup): GroupState {
  return isReduced ? 'sealed' : 'active';
}

/** Returns the map after all running backfills have finished. Pure. */
export function finishBackfills(map: ClusterMap): ClusterMap {
  const groups = new Map(map.groups);
  for (const group of groups.values()) {
    if (group.backfill === null) continue;
    const slots = group.slots.with(group.backfill.slot, group.backfill.targetDiskId);
    const state = stateAfterBackfill(group);
    groups.set(group.pgId, { ...group, slots, backfill: null, state });
  }
  return { ...map, groups };
}

export function isEmptyPlan({ open, seal, backfill, remove }: GroupPlan): boolean {
  return open.length + seal.length + backfill.length + remove.length === 0;
}

function planKind(
  map: ClusterMap,
  options: GroupPlanOptions,
  { kind, maySpread }: { readonly kind: GroupKind; readonly maySpread: boolean },
  draft: GroupDraft,
): void {
  const profile = profileOfKind(map, kind);
  // The kinds differ if the erasure profile has k = 1. The replicated groups then serve it too.
  if (kindOfProfile(profile) !== kind || awaitsZones(map)) return;
  const groups = [...map.groups.values()].filter(
    (group) => group.zone === undefined && kindOfProfile(group.profile) === kind,
  );
  const normal = groups.filter((group) => !group.isReduced && !hasFormerProfile(map, group));
  const hasWritable = normal.some(
    (group) => group.state === 'active' && isGroupWritable(map, group),
  );

  // The placement groups that take writes now, or will again once their backfill ends.
  const lasting = normal.filter(({ state, backfill }) => state === 'active' || backfill !== null);
  const domains = disksInService(map);
  const isSmall = kindOfProfile(map.settings.erasureProfile) !== kind;
  const spread = maySpread ? groupsToSpread(countDisks(domains), profile, isSmall) : 0;
  const lacking = Math.max(options.groupsPerKind, spread) - lasting.length;
  const count = hasWritable
    ? lacking
    : Math.max(lacking, groupsInOutage(options, profile, domains));
  const opened = openNormal(map, profile, { count, normal, domains }, draft);

  const reduced = groups.filter((group) => group.isReduced);
  if (hasWritable || opened > 0) {
    for (const group of reduced) {
      if (group.state !== 'active') continue;
      draft.seal.push({
        pgId: group.pgId,
        isSealed: true,
        reason: 'a writable normal group exists',
      });
    }
  } else if (groups.length > reduced.length || options.isSettled) {
    openReduced(map, options, { kind, reduced }, draft);
  }
}

function groupsInOutage(options: GroupPlanOptions, profile: Profile, live: DisksByDomain): number {
  const disks = countDisks(live);
  const slots = disks * Math.min(OUTAGE_SLOTS_PER_DISK, slotsPerDisk(disks));
  return Math.max(options.groupsPerOutage, Math.ceil(slots / shardCount(profile)));
}

function countDisks(domains: DisksByDomain): number {
  return sumOf([...domains.values()].map((disks) => disks.length));
}

/**
 * Plans `count` new placement groups with `profile`, each spread evenly over all zones. May add
 * extra groups to put underused disks to work. Returns how many it planned.
 */
function openNormal(
  map: ClusterMap,
  profile: Profile,
  wanted: {
    readonly count: number;
    readonly normal: readonly PlacementGroup[];
    readonly domains: DisksByDomain;
  },
  draft: GroupDraft,
): number {
  const { count, normal, domains } = wanted;
  const perDomainMax = slotsPerDomain(map, profile);
  const slotsOfDisk = countSlots(normal);
  const load = loadOfDisks(map, slotsOfDisk);
  let waitsForMoves: boolean | undefined;
  for (let opened = 0; ; opened += 1) {
    const rotation = normal.length + opened;
    const slots = placeSlots({ profile, perDomainMax, rotation, domains }, load);
    if (slots === null) return opened;
    const isWanted = opened < count;
    if (!isWanted) {
      const underused = underusedDisks(domains, slotsOfDisk, perDomainMax);
      if (!slots.some((diskId) => underused.has(diskId))) return opened;
      // Add no group just for underused disks while shards must move: those may end up on them.
      waitsForMoves ??= hasSlotToMove(map, normal);
      if (waitsForMoves) return opened;
    }
    for (const diskId of slots) {
      addLoad(load, map, diskId);
      addTo(slotsOfDisk, diskId);
    }
    draft.open.push({
      group: { profile, slots, isReduced: false },
      reason: isWanted ? 'too few writable normal groups' : 'disks are not used evenly',
    });
    if (opened + 1 >= OPEN_PER_PLAN_MAX) return opened + 1;
  }
}

/**
 * Returns the disks that are in far fewer placement groups than their fair share, by capacity, of
 * their failure domain. New groups bring them into use at once, while moving shards takes time.
 *
 * A new group adds 1 to a disk's count, but up to `perDomainMax` to its domain's total. So a disk
 * might only reach 1 / `perDomainMax` of its share. The threshold is half that, so planning ends.
 */
function underusedDisks(
  domains: DisksByDomain,
  slotsOfDisk: ReadonlyMap<DiskId, number>,
  perDomainMax: number,
): ReadonlySet<DiskId> {
  const underused = new Set<DiskId>();
  for (const disks of domains.values()) {
    const slots = disks.reduce((sum, { diskId }) => sum + (slotsOfDisk.get(diskId) ?? 0), 0);
    const largestBytes = Math.max(1, ...disks.map(({ capacityBytes }) => capacityBytes));
    const line = slots / disks.length / (2 * perDomainMax);
    for (const { diskId, capacityBytes } of disks) {
      const share = line * (capacityBytes / largestBytes);
      if ((slotsOfDisk.get(diskId) ?? 0) < share) underused.add(diskId);
    }
  }
  return underused;
}

/** Plans reduced-redundancy placement groups, preferably by reopening ones closed to writes. */
function openReduced(
  map: ClusterMap,
  options: GroupPlanOptions,
  { kind, reduced }: { readonly kind: GroupKind; readonly reduced: readonly PlacementGroup[] },
  draft: GroupDraft,
): void {
  const normal = profileOfKind(map, kind);
  // Avoid disks that are being removed from the cluster, unless the others are too few.
  const inService = disksInService(map);
  const domains = reducedProfile(inService, normal, kind) === null ? writableDisks(map) : inService;
  const profile = reducedProfile(domains, normal, kind);
  if (profile === null) return;
  const usable = reduced.filter(
    (group) =>
      isGroupWritable(map, group) && group.profile.k >= profile.k && group.backfill === null,
  );
  for (const { pgId } of usable.filter(({ state }) => state === 'sealed')) {
    draft.seal.push({ pgId, isSealed: false, reason: 'no writable normal group is left' });
  }
  const load = loadOfDisks(map, countSlots(usable));
  const wanted = groupsInOutage(options, profile, domains);
  for (
    let count = usable.length;
    count < Math.min(wanted, usable.length + OPEN_PER_PLAN_MAX);
    count += 1
  ) {
    const rules = { profile, perDomainMax: profile.m, rotation: count, domains };
    const slots = placeSlots(rules, load);
    if (slots === null) return;
    for (const diskId of slots) addLoad(load, map, diskId);
    draft.open.push({
      group: { profile, slots, isReduced: true },
      reason: 'no writable normal group is left',
    });
  }
}
