import { hasWritableGroup, kindOfProfile, profileOfKind } from './choose-write-group';
import type { GroupKind } from './choose-write-group';
import {
  awaitsZones,
  countSlots,
  isDiskReadable,
  isGroupWritable,
  isSameProfile,
  leavingIntent,
  shardCount,
  zonesInService,
} from './cluster-map';
import type { ClusterMap, DiskEntry, DiskId, PlacementGroup, Profile, ZoneId } from './cluster-map';
import { OPEN_PER_PLAN_MAX } from './group-plan';
import type { GroupDraft, GroupPlanOptions } from './group-plan';
import { addLoad, disksInsideZone, isDiskInService, loadOfDisks, placeSlots } from './place-slots';
import { stuckInZone } from './plan-moves';
import { reducedProfile } from './reduced-profile';
import { TopologyCache } from './topology-cache';
import { zoneConditionProblem } from './zone-condition';

/** Plan enough single-zone placement groups for a disk to be in this many, on average. */
const SLOTS_PER_DISK_MIN = 2;

const profiles = new TopologyCache<Profile | null>();

/**
 * Plans one-zone placement groups, for blobs that need not survive the loss of a zone. Pure.
 *
 * Z1 Each zone gets the widest k+m code with which no node has more than m shards. In a zone with a
 *    single node, its disks count as nodes. A zone gets no groups when it cannot keep two shards on
 *    separate nodes or disks.
 * Z2 A group that cannot stay unchanged is closed to writes and emptied blob by blob. Moving it to
 *    another zone disk by disk would make it span two zones.
 * Z3 Except under Z4, nothing happens without a fully writable multi-zone group. A starting cluster
 *    waits for its nodes, and evacuated blobs need a target.
 * Z4 A cluster that awaits more zones has only one-zone groups, with a single copy if need be.
 *    These interim groups are emptied as soon as a multi-zone group can take their blobs.
 */
export function planOneZone(map: ClusterMap, options: GroupPlanOptions): GroupDraft {
  const draft: GroupDraft = { open: [], seal: [] };
  const { settings } = map;
  const isInterim = awaitsZones(map);
  draft.seal.push(...outgrownGroups(map));
  if (draft.seal.length > 0) return draft;
  if (!isInterim && !hasWritableGroup(map, kindOfProfile(settings.erasureProfile))) return draft;
  const stuck = stuckInZone(map, options);
  for (const group of map.groups.values()) {
    if (group.zone === undefined || group.state !== 'active') continue;
    const { pgId, zone } = group;
    const reason = stuck.get(pgId) ?? reasonToEmpty(map, { ...group, zone }, options);
    if (reason !== null) draft.seal.push({ pgId, isSealed: true, reason });
  }
  if (!isInterim && (settings.zones.length < 2 || options.oneZoneGroupsPerKind === 0)) return draft;
  const sealed = new Set(draft.seal.map(({ pgId }) => pgId));
  for (const zone of zonesInService(map)) {
    for (const kind of ['erasure', 'replica'] as const) {
      openInZone(map, options, { zone, kind, sealed }, draft);
    }
  }
  return draft;
}

/**
 * Returns the placement groups left from when the cluster had one zone, to be closed for writes.
 * Returns none until a replicated multi-zone group is writable: that takes blobs of any size (Z4).
 */
function outgrownGroups(map: ClusterMap): GroupDraft['seal'] {
  const active = [...map.groups.values()].filter(({ state }) => state === 'active');
  const hasSuccessor = active.some(
    (group) => group.zone === undefined && group.profile.k === 1 && isGroupWritable(map, group),
  );
  return active
    .filter(({ interim }) => hasSuccessor && interim !== undefined)
    .map(({ pgId }) => ({ pgId, isSealed: true, reason: 'the cluster has more zones now' }));
}

/** True for a one-zone placement group that must be evacuated and then removed. */
export function isToBeEmptied({ zone, state, backfill }: PlacementGroup): boolean {
  return zone !== undefined && state === 'sealed' && backfill === null;
}

/** True if a one-zone placement group due for evacuation has lost over m disks for good. */
export function isLostInZone(map: ClusterMap, group: PlacementGroup): boolean {
  if (!isToBeEmptied(group)) return false;
  const kept = group.slots.filter((diskId) => !isGivenUp(map, diskId)).length;
  return kept < group.profile.k;
}

/** True for a disk that will not return, as far as is known. */
export function isGivenUp(map: ClusterMap, diskId: DiskId): boolean {
  const state = map.disks.get(diskId)?.state;
  if (state === undefined || state === 'lost') return true;
  return leavingIntent(map, diskId)?.kind === 'retire' && !isDiskReadable(map, diskId);
}

type GroupInZone = PlacementGroup & { readonly zone: ZoneId };

function reasonToEmpty(
  map: ClusterMap,
  group: GroupInZone,
  { isSettled }: GroupPlanOptions,
): string | null {
  const { profile, slots, zone } = group;
  if (zoneConditionProblem(map, profile, slots, zone) !== null) {
    return `its slots are not spread over the nodes that zone ${zone} has now`;
  }
  const allowed = isSettled ? oneZoneProfile(map, zone, kindOfProfile(profile)) : null;
  if (allowed === null || !isBetter(allowed, profile)) return null;
  const hasSuccessor = [...map.groups.values()].some(
    (other) =>
      other.zone === zone &&
      other.state === 'active' &&
      isSameProfile(other.profile, allowed) &&
      isGroupWritable(map, other),
  );
  return hasSuccessor ? `zone ${zone} allows ${allowed.k}+${allowed.m} now` : null;
}

/** The largest k+m that fits in one zone (Z1). Down nodes count, as they may only be rebooting. */
function oneZoneProfile(map: ClusterMap, zone: ZoneId, kind: GroupKind): Profile | null {
  return profiles.get(map, `${kind}/${zone}`, () => {
    const normal = profileOfKind(map, kind);
    if (kindOfProfile(normal) !== kind) return null;
    const profile = reducedProfile(disksInsideZone(map, zone, isMember(map)), normal, kind);
    return profile ?? (awaitsZones(map) && kind === 'replica' ? { k: 1, m: 0 } : null);
  });
}

/** Selects disks that should hold data. */
function isMember(map: ClusterMap): (disk: DiskEntry) => boolean {
  return ({ diskId, state }) =>
    (state === 'online' || state === 'full') && leavingIntent(map, diskId) === null;
}

/** Compares by more parity first, then by less overhead. */
function isBetter(profile: Profile, than: Profile): boolean {
  return profile.m > than.m || (profile.m === than.m && profile.k > than.k);
}

/** Returns how many single-zone placement groups of `profile` a zone with `disks` disks needs. */
export function groupsWantedInZone(
  disks: number,
  profile: Profile,
  { oneZoneGroupsPerKind }: Pick<GroupPlanOptions, 'oneZoneGroupsPerKind'>,
): number {
  return Math.max(
    oneZoneGroupsPerKind,
    Math.ceil((SLOTS_PER_DISK_MIN * disks) / shardCount(profile)),
  );
}

function openInZone(
  map: ClusterMap,
  options: GroupPlanOptions,
  wanted: {
    readonly zone: ZoneId;
    readonly kind: GroupKind;
    /** Ids of the placement groups that this plan seals. */
    readonly sealed: ReadonlySet<number>;
  },
  draft: GroupDraft,
): void {
  const { zone, kind, sealed } = wanted;
  const profile = oneZoneProfile(map, zone, kind);
  if (profile === null) return;
  const members = [...disksInsideZone(map, zone, isMember(map)).values()];
  const lasting = [...map.groups.values()].filter(
    (group) =>
      group.zone === zone &&
      kindOfProfile(group.profile) === kind &&
      !sealed.has(group.pgId) &&
      !isToBeEmptied(group) &&
      !isBetter(profile, group.profile),
  );
  const load = loadOfDisks(map, countSlots(lasting));
  const count = groupsWantedInZone(members.flat().length, profile, options);
  const domains = disksInsideZone(map, zone, ({ diskId }) => isDiskInService(map, diskId));
  const perDomainMax = Math.ceil(shardCount(profile) / Math.max(1, domains.size));
  for (let rotation = lasting.length; rotation < count; rotation += 1) {
    if (draft.open.length >= OPEN_PER_PLAN_MAX) return;
    const slots = placeSlots({ profile, perDomainMax, rotation, domains }, load);
    if (slots === null) return;
    for (const diskId of slots) addLoad(load, map, diskId);
    const { k, m } = profile;
    const reason = `too few groups inside zone ${zone}, of whose disks ${k}+${m} is made`;
    const group = { profile, slots, isReduced: false, zone };
    draft.open.push({ group: awaitsZones(map) ? { ...group, interim: 'used' } : group, reason });
  }
}
