import { addTo, countEach, groupBy } from '@azimuth/common';

import { isDiskWritable, leavingIntent, zonesInService } from './cluster-map';
import type { ClusterMap, DiskEntry, DiskId, Profile, ZoneId } from './cluster-map';
import { failureDomainOf } from './zone-condition';

/**
 * The load of each disk, as slots for each byte of capacity. Disks with less load are preferred.
 */
export type DiskLoad = Map<DiskId, number>;

/**
 * Returns the load from the slots of all groups, which the next choice uses to even out the disks.
 */
export function loadOfDisks(map: ClusterMap): DiskLoad {
  const load: DiskLoad = new Map();
  for (const group of map.groups.values()) {
    for (const diskId of group.slots) addLoad(load, map, diskId);
    if (group.backfill !== null) addLoad(load, map, group.backfill.targetDiskId);
  }
  return load;
}

export function addLoad(load: DiskLoad, map: ClusterMap, diskId: DiskId): void {
  const capacityBytes = Math.max(1, map.disks.get(diskId)?.capacityBytes ?? 1);
  addTo(load, diskId, 1 / capacityBytes);
}

export interface SlotRules {
  readonly profile: Profile;
  /** Limit of slots in one failure domain (zone); at most m. */
  readonly perDomainMax: number;
  /** Rotates the order of the slots, so that all disks get data and parity roles in turn. */
  readonly rotation: number;
  /** The disks to choose from; see {@link disksByDomain}. */
  readonly domains: DisksByDomain;
}

/** The limit with which a normal group is spread evenly over all zones. */
export function slotsPerDomain(map: ClusterMap, { k, m }: Profile): number {
  const zoneCount = Math.max(1, zonesInService(map).length);
  return map.settings.zones.length > 1 ? Math.ceil((k + m) / zoneCount) : m;
}

/** Failure domains and their disks, in a fixed order, so that equal maps give equal plans. */
export type DisksByDomain = ReadonlyMap<string, readonly DiskEntry[]>;

/**
 * Chooses the disks for a new group from the given domains. It spreads the slots evenly over zones,
 * then over nodes, and then prefers the disks with the least load. Null when the rules cannot be
 * met. Deterministic for equal inputs.
 */
export function placeSlots(rules: SlotRules, load: DiskLoad): readonly DiskId[] | null {
  const { profile, perDomainMax, rotation, domains } = rules;
  const slotCount = profile.k + profile.m;
  const chosen = new Map<string, DiskEntry[]>();
  for (let slot = 0; slot < slotCount; slot += 1) {
    let best: { readonly domain: string; readonly disk: DiskEntry; readonly count: number } | null =
      null;
    for (const [domain, disks] of domains) {
      const taken = chosen.get(domain) ?? [];
      if (taken.length >= Math.min(perDomainMax, Math.max(1, profile.m))) continue;
      const disk = leastLoaded(disks, taken, load);
      if (disk === null) continue;
      if (best !== null && best.count < taken.length) continue;
      const isBetter =
        best === null ||
        taken.length < best.count ||
        (load.get(disk.diskId) ?? 0) < (load.get(best.disk.diskId) ?? 0);
      if (isBetter) best = { domain, disk, count: taken.length };
    }
    if (best === null) return null;
    chosen.set(best.domain, [...(chosen.get(best.domain) ?? []), best.disk]);
  }
  return rotate(interleave([...chosen.values()]), rotation);
}

/**
 * Returns the best of `disks` that is not in `taken`: first on an unused node, then with the least
 * load.
 */
export function leastLoaded(
  disks: readonly DiskEntry[],
  taken: readonly DiskEntry[],
  load: DiskLoad,
): DiskEntry | null {
  const nodes = countEach(taken.map(({ nodeId }) => nodeId));
  let best: DiskEntry | null = null;
  let bestScore: readonly [number, number] = [Number.POSITIVE_INFINITY, 0];
  for (const disk of disks) {
    if (taken.some((other) => other.diskId === disk.diskId)) continue;
    const score = [nodes.get(disk.nodeId) ?? 0, load.get(disk.diskId) ?? 0] as const;
    if (score[0] > bestScore[0]) continue;
    if (score[0] === bestScore[0] && score[1] >= bestScore[1]) continue;
    best = disk;
    bestScore = score;
  }
  return best;
}

/** Disks that may get new slots: they are writable and not leaving. */
export function disksInService(map: ClusterMap): DisksByDomain {
  return disksByDomain(map, ({ diskId }) => isDiskInService(map, diskId));
}

export function isDiskInService(map: ClusterMap, diskId: DiskId): boolean {
  return isDiskWritable(map, diskId) && leavingIntent(map, diskId) === null;
}

/** The disks of one zone that match `isWanted`, by the failure domains in the zone. */
export function disksInsideZone(
  map: ClusterMap,
  zone: ZoneId,
  isWanted: (disk: DiskEntry) => boolean,
): DisksByDomain {
  return disksByDomain(map, (disk) => disk.zone === zone && isWanted(disk), zone);
}

/** All writable disks, including those that are leaving. */
export function writableDisks(map: ClusterMap): DisksByDomain {
  return disksByDomain(map, ({ diskId }) => isDiskWritable(map, diskId));
}

function disksByDomain(
  map: ClusterMap,
  isWanted: (disk: DiskEntry) => boolean,
  insideZone?: ZoneId,
): DisksByDomain {
  const disks = [...map.disks.values()].filter((disk) => disk.pool === map.pool && isWanted(disk));
  disks.sort(
    (a, b) => compare(a.zone, b.zone) || compare(a.nodeId, b.nodeId) || compare(a.diskId, b.diskId),
  );
  return groupBy(disks, ({ diskId }) => failureDomainOf(map, diskId, insideZone) as string);
}

function interleave(lists: readonly (readonly DiskEntry[])[]): DiskId[] {
  const length = Math.max(0, ...lists.map((list) => list.length));
  return Array.from({ length }, (_, at) => lists.flatMap((list) => list[at]?.diskId ?? [])).flat();
}

function rotate(slots: readonly DiskId[], by: number): DiskId[] {
  const at = by % slots.length;
  return [...slots.slice(at), ...slots.slice(0, at)];
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
