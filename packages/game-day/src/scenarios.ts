import { CLOCK_SCENARIOS } from './clock-scenarios';
import type { ClusterUnderTest } from './cluster-under-test';
import { FULL_DISKS_IN_OUTAGE, LOSS_BEYOND_PARITY } from './exit-drills';
import { FLAPPING_ZONE } from './flapping-zone';
import { LINK_SCENARIOS, NODE_FAULT_SCENARIOS } from './link-scenarios';
import { REGION_FAILOVER } from './region-failover';
import { ZONE_LOSS } from './scenario';
import type { Scenario } from './scenario';
import type { TestedCluster } from './tested-cluster';

export const CALM = {
  name: 'calm',
  story: 'No fault, for comparison with the other scenarios. No request may fail.',
  needs: [],
  outageMsMax: { read: 0, write: 0 },
  inject: () => Promise.resolve(),
  heal: () => Promise.resolve(),
} satisfies Scenario<TestedCluster>;

/** Defaults for scenarios that run on any test cluster and heal by restarting processes. */
const PROCESS_FAULT = {
  needs: [],
  outageMsMax: ZONE_LOSS,
  heal: (cluster: ClusterUnderTest): Promise<void> => cluster.startStopped(),
};

export const SCENARIOS: readonly Scenario[] = [
  CALM,
  {
    ...PROCESS_FAULT,
    name: 'zone-kill',
    story: 'All processes in the zone of the root leader are killed.',
    inject: async (cluster) => cluster.zone('kill', await cluster.leadingZone()),
  },
  {
    ...PROCESS_FAULT,
    name: 'zone-freeze',
    story: 'All processes in the zone of the root leader freeze. Their connections stay open.',
    inject: async (cluster) => cluster.zone('freeze', await cluster.leadingZone()),
    heal: (cluster) => cluster.thawFrozen(),
  },
  {
    ...PROCESS_FAULT,
    name: 'leader-kill',
    separates: ['metadata'],
    story: 'The metadata node that leads the root group is killed.',
    inject: async (cluster) => cluster.node('kill', await cluster.leadingNode()),
  },
  {
    ...PROCESS_FAULT,
    name: 'storage-kill',
    separates: ['storage'],
    story: 'One storage node is killed.',
    inject: (cluster) => cluster.node('kill', cluster.anyNode('storage')),
  },
  {
    ...PROCESS_FAULT,
    name: 'storage-freeze',
    separates: ['storage'],
    story: 'One storage node freezes. Its connections stay open.',
    inject: (cluster) => cluster.node('freeze', cluster.anyNode('storage')),
    heal: (cluster) => cluster.thawFrozen(),
  },
  {
    ...PROCESS_FAULT,
    name: 'gateway-kill',
    separates: ['gateway'],
    story: 'One gateway is killed. Clients use the load balancer.',
    inject: (cluster) => cluster.node('kill', cluster.anyNode('gateway')),
  },
  {
    ...PROCESS_FAULT,
    name: 'node-wipe',
    separates: ['storage'],
    story: 'A storage node is killed and starts again with empty disks.',
    inject: async (cluster) => {
      const node = cluster.anyNode('storage');
      await cluster.node('kill', node);
      cluster.wipeDisks(node);
    },
  },
  {
    ...PROCESS_FAULT,
    name: 'bit-rot',
    story: 'Fifty random bits flip in the segment files of one storage node.',
    inject: (cluster) => {
      cluster.flipBits(cluster.anyNode('storage'), 50);
      return Promise.resolve();
    },
    heal: () => Promise.resolve(),
  },
  {
    ...PROCESS_FAULT,
    name: 'rolling-restart',
    story: 'The zones are killed and started one after another, each when no shard is missing.',
    inject: async (cluster) => {
      for (const zone of cluster.zones()) {
        await cluster.zone('kill', zone);
        await cluster.startStopped();
        await cluster.waitUntilProtected();
      }
    },
    heal: () => Promise.resolve(),
  },
  {
    ...PROCESS_FAULT,
    name: 'group-split',
    story: 'An index group splits, and the zone of the root leader is killed meanwhile.',
    inject: async (cluster) => {
      const zone = await cluster.leadingZone();
      await cluster.beginSplit();
      await cluster.zone('kill', zone);
    },
    heal: async (cluster) => {
      await cluster.startStopped();
      await cluster.finishSplit();
    },
  },
  {
    ...PROCESS_FAULT,
    name: 'power-loss',
    story: 'All processes of all zones are killed at once and start again.',
    outageMsMax: null,
    inject: (cluster) => cluster.zone('kill', ...cluster.zones()),
  },
  FLAPPING_ZONE,
  REGION_FAILOVER,
  FULL_DISKS_IN_OUTAGE,
  LOSS_BEYOND_PARITY,
  ...LINK_SCENARIOS,
  ...NODE_FAULT_SCENARIOS,
  ...CLOCK_SCENARIOS,
];

/** Faults injected together. With `keepsService`, the downtime limit of `first` still applies. */
export const PAIRS = [
  { first: 'leader-kill', second: 'gateway-kill', keepsService: true },
  { first: 'leader-kill', second: 'storage-kill', keepsService: true },
  { first: 'storage-freeze', second: 'gateway-kill', keepsService: true },
  { first: 'node-wipe', second: 'leader-kill', keepsService: true },
  // With a zone down, 4+2 has no parity left for bit rot. Reads may fail, but no data may be lost.
  { first: 'zone-kill', second: 'bit-rot', keepsService: false },
  { first: 'zone-freeze', second: 'storage-kill', keepsService: false },
  { first: 'power-loss', second: 'bit-rot', keepsService: false },
  { first: 'slow-link', second: 'leader-kill', keepsService: true },
  { first: 'slow-disk', second: 'storage-kill', keepsService: true },
  { first: 'slow-disk', second: 'leader-kill', keepsService: true },
  { first: 'gateway-partition', second: 'storage-freeze', keepsService: true },
  { first: 'disk-full', second: 'gateway-kill', keepsService: true },
  { first: 'clock-step', second: 'gateway-kill', keepsService: true },
  // Timestamps written while the clock was ahead must not delay replacing the wiped disks.
  { first: 'clock-step', second: 'node-wipe', keepsService: true },
  { first: 'zone-partition', second: 'bit-rot', keepsService: false },
  { first: 'zone-partition-bridge', second: 'leader-kill', keepsService: false },
  { first: 'random-loss', second: 'storage-kill', keepsService: false },
  { first: 'disk-error', second: 'zone-kill', keepsService: false },
  { first: 'clock-step', second: 'power-loss', keepsService: false },
] as const;

/** Maximum repetitions of the scenarios, in case the target operation count is never reached. */
const ROUNDS_MAX = 1_000;

export interface Progress {
  readonly checked: () => number;
  readonly hasRun: (name: string) => boolean;
}

/**
 * Yields each scenario that has not run yet. If `target` is set, repeats them until that many
 * client operations have been checked for consistency, or until a whole round adds none.
 */
export function* rounds<Cluster>(
  scenarios: readonly Scenario<Cluster>[],
  target: number | null,
  { checked, hasRun }: Progress,
): Generator<Scenario<Cluster>> {
  for (let round = 1; round <= (target === null ? 1 : ROUNDS_MAX); round += 1) {
    const before = checked();
    let count = 0;
    for (const scenario of scenarios) {
      if (round > 1 && target !== null && checked() >= target) return;
      const name = round === 1 ? scenario.name : `${scenario.name} (${round})`;
      if (hasRun(name)) continue;
      yield { ...scenario, name };
      count += 1;
    }
    if (count > 0 && checked() === before) return;
  }
}

/** Combines two scenarios: injects one fault right after the other, and repairs both together. */
export function pairOf(first: Scenario, second: Scenario, keepsService: boolean): Scenario {
  const separates = [first, second].flatMap((each) => each.separates ?? []);
  const needs = new Set([...first.needs, ...second.needs]);
  // A metadata fault plus a storage fault needs dedicated storage servers. If each server ran both
  // kinds of node, the two faults would stop two whole zones.
  if (separates.includes('metadata') && separates.includes('storage')) needs.add('storageServers');
  return {
    name: `${first.name}+${second.name}`,
    story: `${first.story} At the same time: ${second.story}`,
    outageMsMax: keepsService ? first.outageMsMax : null,
    needs: [...needs],
    separates,
    async inject(cluster) {
      // Keep this order: the second fault may kill the leader that the first one needs to find.
      await first.inject(cluster);
      await second.inject(cluster);
    },
    async heal(cluster) {
      await first.heal(cluster);
      await second.heal(cluster);
    },
  };
}
