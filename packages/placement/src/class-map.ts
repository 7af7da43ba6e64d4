import { zonesInService } from './cluster-map';
import type { ClusterMap } from './cluster-map';
import { disksInService, placeSlots, slotsPerDomain } from './place-slots';
import { TopologyCache } from './topology-cache';
import { profileProblem, promisedNodes } from './zone-condition';

const partsOfClass = new TopologyCache<Pick<ClusterMap, 'groups' | 'settings'>>();

/** Returns `storageClass` if it has its own placement groups; undefined if it uses shared ones. */
export function groupClassOf(
  { settings }: ClusterMap,
  storageClass: string | undefined,
): string | undefined {
  const isPlaced =
    storageClass !== undefined && settings.classes?.[storageClass]?.placement !== undefined;
  return isPlaced ? storageClass : undefined;
}

/**
 * Lists the storage classes that have dedicated placement groups. The first item is always
 * `undefined`, which stands for all other classes.
 */
export function groupClasses(map: ClusterMap): readonly (string | undefined)[] {
  const names = Object.keys(map.settings.classes ?? {}).map((name) => groupClassOf(map, name));
  return [...new Set([undefined, ...names])];
}

/**
 * Returns the cluster map restricted to one storage class: its placement groups, erasure profile
 * and disk pool. Planning and group selection then work alike for every class.
 */
export function mapOfClass(map: ClusterMap, storageClass: string | undefined): ClusterMap {
  const { settings } = map;
  if (settings.classes === undefined) return map;
  const name = groupClassOf(map, storageClass);
  const placement = name === undefined ? undefined : settings.classes[name]?.placement;
  const own = partsOfClass.get(map, name ?? '', () => ({
    groups: new Map([...map.groups].filter(([, group]) => group.storageClass === name)),
    settings: { ...settings, erasureProfile: placement?.profile ?? settings.erasureProfile },
  }));
  return { ...map, ...own, pool: placement?.pool };
}

/** Returns why the disks in service cannot hold a storage class; null when they can. */
export function classProblem(cluster: ClusterMap, storageClass: string | undefined): string | null {
  const map = mapOfClass(cluster, storageClass);
  const { erasureProfile, replicaProfile } = map.settings;
  if (erasureProfile.k === 1 && erasureProfile.m !== replicaProfile.m) {
    return `plain copies have the profile 1+${replicaProfile.m} in this cluster`;
  }
  for (const profile of [erasureProfile, replicaProfile]) {
    const problem = profileProblem(profile, zonesInService(map).length, promisedNodes(map));
    if (problem !== null) return problem;
    const rules = {
      profile,
      perDomainMax: slotsPerDomain(map, profile),
      rotation: 0,
      domains: disksInService(map),
    };
    if (placeSlots(rules, new Map()) !== null) continue;
    return `the pool "${map.pool ?? 'default'}" has too few disks in service for ${profile.k}+${profile.m}`;
  }
  return null;
}
