import { getOrAdd } from '@azimuth/common';

import type { ClusterMap } from './cluster-map';

/**
 * True if two cluster maps have the same settings, nodes, disks and operator requests (`intents`).
 * Comparing references is enough, because a new map reuses the unchanged parts of the previous one.
 */
export function isSameHardware(a: ClusterMap, b: ClusterMap): boolean {
  return (
    a.settings === b.settings &&
    a.nodes === b.nodes &&
    a.disks === b.disks &&
    a.intents === b.intents &&
    a.pool === b.pool
  );
}

/** True when two maps differ at most in what placement ignores, such as the version. */
export function isSameTopology(a: ClusterMap, b: ClusterMap): boolean {
  return isSameHardware(a, b) && a.groups === b.groups && a.usage === b.usage;
}

/** Caches values per cluster map topology, not per map: every bucket change makes a new map. */
export class TopologyCache<Value> {
  readonly #entries = new WeakMap<
    ClusterMap['groups'],
    { readonly map: ClusterMap; readonly values: Map<string, Value> }
  >();

  get(map: ClusterMap, key: string, compute: () => Value): Value {
    let entry = this.#entries.get(map.groups);
    if (entry === undefined || !isSameTopology(entry.map, map)) {
      entry = { map, values: new Map() };
      this.#entries.set(map.groups, entry);
    }
    return getOrAdd(entry.values, key, compute);
  }
}
