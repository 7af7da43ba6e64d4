import type { ClusterUnderTest } from './cluster-under-test';
import { HEALTHY_LINK } from './dev-cluster/links/link-rule';
import type { LinkRule, ScopedRule } from './dev-cluster/links/link-rule';
import { ZONE_LOSS } from './scenario';
import type { Scenario } from './scenario';

const CUT: LinkRule = { ...HEALTHY_LINK, isCut: true };
const HOUR_MS = 3_600_000;

function bothWays(a: string, b: string, rule: LinkRule): ScopedRule[] {
  return [
    { from: a, to: b, rule },
    { from: b, to: a, rule },
  ];
}

/** Builds a network fault. `rulesOf` gets the metadata leader's zone and the other zones. */
function aroundLeader(rulesOf: (leading: string, others: readonly string[]) => ScopedRule[]) {
  return async (cluster: ClusterUnderTest): Promise<void> => {
    const leading = await cluster.leadingZone();
    const others = cluster.zones().filter((zone) => zone !== leading);
    await cluster.links(...rulesOf(leading, others));
  };
}

function betweenAll(zones: readonly string[], rule: LinkRule): ScopedRule[] {
  return zones.flatMap((a, index) => zones.slice(index + 1).flatMap((b) => bothWays(a, b, rule)));
}

const heal = (cluster: ClusterUnderTest): Promise<void> => cluster.healLinks();
const common = { needs: ['links'], heal, outageMsMax: ZONE_LOSS } as const;

/** Scenarios with network faults, such as partitions. All processes keep running. */
export const LINK_SCENARIOS: readonly Scenario[] = [
  {
    ...common,
    name: 'zone-partition',
    story: 'The zone of the root leader is cut off from the other zones. Clients still reach it.',
    inject: aroundLeader((leading, others) => others.flatMap((to) => bothWays(leading, to, CUT))),
  },
  {
    ...common,
    name: 'zone-partition-one-way',
    story: 'The zone of the root leader receives data from the other zones, but cannot send any.',
    inject: aroundLeader((from, others) => others.map((to) => ({ from, to, rule: CUT }))),
  },
  {
    ...common,
    name: 'zone-partition-bridge',
    story: 'The link between the zone of the root leader and one other zone is cut.',
    inject: aroundLeader((leading, others) => bothWays(leading, others[0] ?? leading, CUT)),
  },
  {
    ...common,
    name: 'random-loss',
    story: 'All links between zones lose 30 % of the packets.',
    outageMsMax: null,
    inject: (cluster) =>
      cluster.links(...betweenAll(cluster.zones(), { ...HEALTHY_LINK, lossRate: 0.3 })),
  },
  {
    ...common,
    name: 'slow-link',
    needs: ['links', 'delays'],
    story: 'All links between zones are 50 ms slower in each direction.',
    inject: (cluster) =>
      cluster.links(...betweenAll(cluster.zones(), { ...HEALTHY_LINK, delayMs: 50 })),
  },
  {
    ...common,
    name: 'gateway-partition',
    separates: ['gateway'],
    story: 'One gateway cannot reach any metadata node.',
    async inject(cluster) {
      const gateway = cluster.anyNode('gateway');
      await cluster.links(
        ...cluster.nodes('metadata').flatMap((node) => bothWays(gateway, node, CUT)),
      );
    },
  },
];

const nodeFault = {
  needs: ['faults'],
  heal: (cluster: ClusterUnderTest): Promise<void> => cluster.healFaults(),
  outageMsMax: ZONE_LOSS,
} as const;

export const NODE_FAULT_SCENARIOS: readonly Scenario[] = [
  {
    ...nodeFault,
    name: 'slow-disk',
    story: 'Each disk access of one storage node takes 200 ms longer.',
    inject: (cluster) => cluster.faults({ diskDelayMs: 200 }, cluster.anyNode('storage')),
  },
  {
    ...nodeFault,
    name: 'slow-log',
    story: 'Each write and sync of the log of the root leader takes 100 ms longer.',
    inject: async (cluster) => cluster.faults({ diskDelayMs: 100 }, await cluster.leadingNode()),
  },
  {
    ...nodeFault,
    name: 'disk-full',
    story: 'The disks of one storage node are full.',
    inject: (cluster) => cluster.faults({ isDiskFull: true }, cluster.anyNode('storage')),
  },
  {
    ...nodeFault,
    name: 'disk-error',
    // Needs separate storage servers: wiping a zone's only server would lose ONEZONE_IA data.
    needs: ['faults', 'storageServers'],
    story: 'All disk accesses of one storage node fail. Then it gets empty disks.',
    inject: (cluster) => cluster.faults({ diskErrors: 'all' }, cluster.anyNode('storage')),
    async heal(cluster) {
      const failed = cluster.nodesWithFailingDisks();
      await cluster.healFaults();
      await cluster.node('kill', ...failed);
      for (const node of failed) cluster.wipeDisks(node);
      await cluster.startStopped();
    },
  },
  {
    ...nodeFault,
    name: 'clock-step',
    story:
      'The clocks of the root leader and of a storage node jump one hour ahead. The clock of a ' +
      'curator jumps one hour back.',
    async inject(cluster) {
      const ahead = [await cluster.leadingNode(), cluster.anyNode('storage')];
      await cluster.faults({ wallOffsetMs: HOUR_MS }, ...ahead);
      await cluster.faults({ wallOffsetMs: -HOUR_MS }, cluster.anyNode('curator'));
    },
  },
];
