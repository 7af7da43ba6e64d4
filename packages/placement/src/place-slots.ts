import { addTo, groupBy, seededRandom } from '@azimuth/common';

import { isDiskWritable, leavingIntent, zonesInService } from './cluster-map';
import type { ClusterMap, DiskEntry, DiskId, Profile, ZoneId } from './cluster-map';
import { failureDomainOf } from './zone-condition';

/** Among equally loaded disks, pick at random only if their failure domain has more than this. */
const UNMIXED_DISKS_MAX = 4;

/** Each disk's placement groups per byte of capacity. Less loaded disks are preferred. */
export type DiskLoad = Map<DiskId, number>;

/** Divides each disk's number of placement groups by its capacity. */
export function loadOfDisks(map: ClusterMap, slotsOfDisk: ReadonlyMap<DiskId, number>): DiskLoad {
  const load: DiskLoad = new Map();
  for (const [diskId, slots] of slotsOfDisk) addLoad(load, map, diskId, slots);
  return load;
}

export function addLoad(load: DiskLoad, map: ClusterMap, diskId: DiskId, slots = 1): void {
  const capacityBytes = Math.max(1, map.disks.get(diskId)?.capacityBytes ?? 1);
  addTo(load, diskId, slots / capacityBytes);
}

export interface SlotRules {
  readonly profile: Profile;
  /** Limit of slots in one failure domain (zone); at most m. */
  readonly perDomainMax: number;
  /** Rotates the disk order, to spread data and parity shards. Also breaks ties between disks. */
  readonly rotation: number;
  readonly domains: DisksByDomain;
}

/** Most shards of a blob per failure domain: an even share per zone, or m if there is one zone. */
export function slotsPerDomain(map: ClusterMap, { k, m }: Profile): number {
  const zoneCount = Math.max(1, zonesInService(map).length);
  return map.settings.zones.length > 1 ? Math.ceil((k + m) / zoneCount) : m;
}

/** Failure domains and their disks, in a fixed order, so that equal maps give equal plans. */
export type DisksByDomain = ReadonlyMap<string, readonly DiskEntry[]>;

/**
 * Chooses the disks for a new placement group, deterministically. It spreads the slots evenly over
 * zones, then over nodes, then prefers the least loaded disks. Null when `rules` cannot be met.
 */
export function placeSlots(rules: SlotRules, load: DiskLoad): readonly DiskId[] | null {
  const { profile, perDomainMax, rotation, domains } = rules;
  const random = seededRandom(rotation);
  const chosen = new Map<string, DiskEntry[]>();
  // Break ties at random (declustering). Otherwise the same disks would share all their placement
  // groups, and a few would serve a failed disk's entire rebuild.
  const nextOf = (domain: string): DiskEntry | null => {
    const [disks, taken] = [domains.get(domain) ?? [], chosen.get(domain) ?? []];
    if (taken.length >= Math.min(perDomainMax, Math.max(1, profile.m))) return null;
    const first = disks.length > UNMIXED_DISKS_MAX ? random.below(disks.length) : 0;
    return leastLoaded(rotate(disks, first), taken, load);
  };
  const offers = new Map([...domains.keys()].map((domain) => [domain, nextOf(domain)]));
  for (let slot = 0; slot < profile.k + profile.m; slot += 1) {
    let best: { readonly domain: string; readonly disk: DiskEntry; readonly count: number } | null =
      null;
    for (const [domain, disk] of offers) {
      const count = chosen.get(domain)?.length ?? 0;
      if (disk === null || (best !== null && best.count < count)) continue;
      const isBetter =
        best === null ||
        count < best.count ||
        (load.get(disk.diskId) ?? 0) < (load.get(best.disk.diskId) ?? 0);
      if (isBetter) best = { domain, disk, count };
    }
    if (best === null) return null;
    chosen.set(best.domain, [...(chosen.get(best.domain) ?? []), best.disk]);
    offers.set(best.domain, nextOf(best.domain));
  }
  return rotate(interleave([...chosen.values()]), rotation);
}

/**
 * Picks a disk that is not in `taken`, preferring nodes with the fewest taken disks, then the
 * lowest load. Nearly equal loads are a tie, so that slight capacity differences do not decide.
 */
function leastLoaded(
  disks: readonly DiskEntry[],
  taken: readonly DiskEntry[],
  load: DiskLoad,
): DiskEntry | null {
  let best: DiskEntry | null = null;
  let [bestOnNode, bestLoad] = [Number.POSITIVE_INFINITY, 0];
  for (const disk of disks) {
    let onNode = 0;
    for (const other of taken) if (other.nodeId === disk.nodeId) onNode += 1;
    if (onNode > bestOnNode || taken.includes(disk)) continue;
    const own = load.get(disk.diskId) ?? 0;
    if (onNode === bestOnNode && own + 0.5 / Math.max(1, disk.capacityBytes) >= bestLoad) continue;
    [best, bestOnNode, bestLoad] = [disk, onNode, own];
  }
  return best;
}

/** Disks that may be assigned to placement groups: writable, and not being removed. */
export function disksInService(map: ClusterMap): DisksByDomain {
  return disksByDomain(map, ({ diskId }) => isDiskInService(map, diskId));
}

export function isDiskInService(map: ClusterMap, diskId: DiskId): boolean {
  return isDiskWritable(map, diskId) && leavingIntent(map, diskId) === null;
}

/** Returns the disks of `zone` that match `isWanted`, grouped by failure domain. */
export function disksInsideZone(
  map: ClusterMap,
  zone: ZoneId,
  isWanted: (disk: DiskEntry) => boolean,
): DisksByDomain {
  return disksByDomain(map, (disk) => disk.zone === zone && isWanted(disk), zone);
}

/** All writable disks, including those that an operator is taking out of service. */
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

function rotate<Item>(items: readonly Item[], by: number): Item[] {
  const at = by % items.length;
  return items.slice(at).concat(items.slice(0, at));
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
