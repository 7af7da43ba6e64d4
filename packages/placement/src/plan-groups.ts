import { addTo, countEach } from '@azimuth/common';

import { kindOfProfile, profileOfKind } from './choose-write-group';
import type { GroupKind } from './choose-write-group';
import { groupClasses, mapOfClass } from './class-map';
import { awaitsZones, isGroupWhole } from './cluster-map';
import type { ClusterMap, DiskId, GroupState, PlacementGroup, Profile } from './cluster-map';
import { OPEN_PER_PLAN_MAX } from './group-plan';
import type { GroupDraft, GroupPlan, GroupPlanOptions } from './group-plan';
import {
  addLoad,
  disksInService,
  loadOfDisks,
  placeSlots,
  slotsPerDomain,
  writableDisks,
} from './place-slots';
import type { DiskLoad, DisksByDomain } from './place-slots';
import { hasSlotToMove, planMoves } from './plan-moves';
import { isToBeEmptied, planOneZone } from './plan-one-zone';
import { reducedProfile } from './reduced-profile';

/** Far more than outages can cause. It stops a faulty planner from filling the root log. */
export const GROUPS_MAX = 4_096;

/**
 * Plans the changes to placement groups. Pure: equal maps and options give equal plans. After a
 * plan is carried out, the next one is empty.
 */
export function planGroups(map: ClusterMap, options: GroupPlanOptions): GroupPlan {
  const plans = groupClasses(map).map((name) => planClass(map, name, options));
  return {
    open: plans.flatMap(({ open }) => open).slice(0, Math.max(0, GROUPS_MAX - map.groups.size)),
    seal: plans.flatMap(({ seal }) => seal),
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
  if (storageClass === undefined) return planFamily(map, options);
  const seal = [...map.groups.values()]
    .filter((group) => group.state === 'active' && hasFormerProfile(map, group))
    .map(({ pgId }) => ({
      pgId,
      isSealed: true,
      reason: `${storageClass} has another profile now`,
    }));
  const { oneZoneClasses = [] } = options;
  const oneZoneGroupsPerKind = oneZoneClasses.includes(storageClass)
    ? options.oneZoneGroupsPerKind
    : 0;
  const sealed = carryOutPlan(map, { open: [], seal, backfill: [], remove: [] });
  const plan = planFamily(sealed, { ...options, oneZoneGroupsPerKind });
  const open = plan.open.map(({ group, reason }) => ({
    group: { ...group, storageClass },
    reason,
  }));
  return { ...plan, open, seal: [...seal, ...plan.seal] };
}

/** Such a group keeps its blobs and is repaired, but takes no new blobs. */
function hasFormerProfile(
  { settings }: ClusterMap,
  { profile, isReduced, zone }: PlacementGroup,
): boolean {
  if (isReduced || zone !== undefined || kindOfProfile(profile) === 'replica') return false;
  return profile.k !== settings.erasureProfile.k || profile.m !== settings.erasureProfile.m;
}

/** Plans the groups of a map from `mapOfClass`. */
function planFamily(map: ClusterMap, options: GroupPlanOptions): GroupPlan {
  const load = loadOfDisks(map);
  const { open, seal }: GroupDraft = { open: [], seal: [] };
  for (const kind of ['erasure', 'replica'] as const) {
    planKind(map, options, kind, { load, open, seal });
  }
  const oneZone = planOneZone(map, options, load);
  open.push(...oneZone.open);
  const backfill = planMoves(map, options, load);
  // A group with a slot that can still move may not have to be emptied afterwards.
  const moving = new Set(backfill.map(({ pgId }) => pgId));
  seal.push(...oneZone.seal.filter(({ pgId }) => !moving.has(pgId)));
  return {
    open,
    seal,
    backfill,
    remove: [...map.groups.values()]
      .filter(
        (group) =>
          ((group.isReduced && group.state === 'sealed') || isToBeEmptied(group)) &&
          options.drainedGroups.has(group.pgId),
      )
      .map(({ pgId }) => ({ pgId, reason: 'drained' })),
  };
}

/**
 * Applies a plan to the map like the root state machine does. Planned moves have then started.
 * Pure.
 */
export function carryOutPlan(map: ClusterMap, plan: GroupPlan): ClusterMap {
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
 * Returns the state of a group after its backfill. A normal group was sealed only for the backfill,
 * so it becomes active again. A reduced group may have been retired before and stays sealed to be
 * drained. In an outage, the next plan decides whether to use it again.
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

type Draft = GroupDraft & { readonly load: DiskLoad };

function planKind(map: ClusterMap, options: GroupPlanOptions, kind: GroupKind, draft: Draft): void {
  const profile = profileOfKind(map, kind);
  // A cluster may use only copies. The replica groups then hold every blob.
  if (kindOfProfile(profile) !== kind || awaitsZones(map)) return;
  const groups = [...map.groups.values()].filter(
    (group) => group.zone === undefined && kindOfProfile(group.profile) === kind,
  );
  const normal = groups.filter((group) => !group.isReduced);
  const active = normal.filter((group) => group.state === 'active');
  const whole = active.filter((group) => isGroupWhole(map, group));

  // A group that is being backfilled comes back, so it is not replaced while other groups are
  // whole.
  const lasting = normal.filter(({ state, backfill }) => state === 'active' || backfill !== null);
  const lacking = options.groupsPerKind - lasting.length;
  const wanted = whole.length === 0 ? Math.max(lacking, options.groupsPerOutage) : lacking;
  const opened = openNormal(map, profile, { count: wanted, normal }, draft);

  const reduced = groups.filter((group) => group.isReduced);
  if (whole.length > 0 || opened > 0) {
    for (const group of reduced) {
      if (group.state !== 'active') continue;
      draft.seal.push({ pgId: group.pgId, isSealed: true, reason: 'a whole normal group exists' });
    }
  } else if (normal.length > 0 || options.isSettled) {
    openReduced(map, options, { kind, reduced }, draft);
  }
}

/**
 * Opens `count` groups of the full profile, spread evenly over all zones of the cluster. Opens more
 * while this brings disks into use that joined later.
 */
function openNormal(
  map: ClusterMap,
  profile: Profile,
  wanted: { readonly count: number; readonly normal: readonly PlacementGroup[] },
  draft: Draft,
): number {
  const perDomainMax = slotsPerDomain(map, profile);
  const slotsOfDisk = countEach(wanted.normal.flatMap(({ slots }) => slots));
  const domains = disksInService(map);
  for (let opened = 0; ; opened += 1) {
    const rotation = wanted.normal.length + opened;
    const slots = placeSlots({ profile, perDomainMax, rotation, domains }, draft.load);
    if (slots === null) return opened;
    const isWanted = opened < wanted.count;
    if (!isWanted) {
      // A disk that replaces another one gets its slots by backfill.
      if (wanted.normal.some((group) => hasSlotToMove(map, group))) return opened;
      const underused = underusedDisks(domains, slotsOfDisk, perDomainMax);
      if (!slots.some((diskId) => underused.has(diskId))) return opened;
    }
    for (const diskId of slots) {
      addLoad(draft.load, map, diskId);
      addTo(slotsOfDisk, diskId);
    }
    draft.open.push({
      group: { profile, slots, isReduced: false },
      reason: isWanted ? 'too few whole normal groups' : 'disks are not used evenly',
    });
    if (opened + 1 >= OPEN_PER_PLAN_MAX) return opened + 1;
  }
}

/**
 * Returns the disks that have far fewer slots than their share, by capacity, in their failure
 * domain. New groups bring them into use at once, while moving slots takes time.
 *
 * Next to `perDomainMax` - 1 busy disks, a disk may stay at 1 / perDomainMax of its share forever.
 * The limit here is half of that. Opening groups can always reach it, so the planning ends.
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

/** Reuses sealed reduced groups that are whole again before it opens new ones. */
function openReduced(
  map: ClusterMap,
  options: GroupPlanOptions,
  { kind, reduced }: { readonly kind: GroupKind; readonly reduced: readonly PlacementGroup[] },
  draft: Draft,
): void {
  const normal = profileOfKind(map, kind);
  // Uses the disks that are in service or, if they are too few, all writable disks.
  const inService = disksInService(map);
  const domains = reducedProfile(inService, normal, kind) === null ? writableDisks(map) : inService;
  const profile = reducedProfile(domains, normal, kind);
  if (profile === null) return;
  const usable = reduced.filter(
    (group) => isGroupWhole(map, group) && group.profile.k >= profile.k && group.backfill === null,
  );
  for (const { pgId } of usable.filter(({ state }) => state === 'sealed')) {
    draft.seal.push({ pgId, isSealed: false, reason: 'no whole normal group is left' });
  }
  for (let count = usable.length; count < options.groupsPerOutage; count += 1) {
    const rules = { profile, perDomainMax: profile.m, rotation: count, domains };
    const slots = placeSlots(rules, draft.load);
    if (slots === null) return;
    for (const diskId of slots) addLoad(draft.load, map, diskId);
    draft.open.push({
      group: { profile, slots, isReduced: true },
      reason: 'no whole normal group is left',
    });
  }
}
