import { countEach } from '@azimuth/common';
import { indexGroupNames } from '@azimuth/placement';
import { wantsIndexHost } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';
import fc from 'fast-check';

import type { GroupView } from '../src/membership/group-view';
import { isUnneeded } from '../src/membership/keep-replicas';
import { planIntent } from '../src/membership/metadata-intent';
import { planMetadata } from '../src/membership/metadata-plan';

const ZONES = ['a', 'b', 'c'];
const VOTERS = ['a0', 'b0', 'c0'];
const GROUP_BYTES = 100;

const addressOf = (nodeId: string) => ({ nodeId, zone: nodeId.slice(0, 1), host: 'h', port: 1 });

/** A model of the nodes and Raft groups that follows the plan. A down node never catches up. */
class Cluster {
  nodes: readonly MetadataNodeEntry[] = VOTERS.map((nodeId) => ({
    ...addressOf(nodeId),
    ...{ incarnation: 'log', state: 'voter', mayLead: true },
  }));
  readonly silent = new Set<string>();
  readonly gone = new Set<string>();
  readonly small = new Set<string>();
  readonly members = new Map<string, { voters: readonly string[]; learners: readonly string[] }>();
  /** The replicas that have been copied. */
  moves = 0;

  constructor(indexGroups: number, ...hosts: string[]) {
    for (const group of ['root', ...indexGroupNames(indexGroups)])
      this.members.set(group, { voters: VOTERS, learners: [] });
    if (hosts.length > 0) this.change(hosts, [], 'always');
  }

  change(add: readonly string[], remove: readonly string[], hosts?: 'always'): void {
    const intent = { kind: 'change', add: add.map(addressOf), remove } as const;
    const alive = new Set(this.#responsive());
    this.#record(planIntent(this.nodes, { ...intent, ...(hosts && { hosts }) }, alive, ZONES));
  }

  /** Runs one planning round. Returns whether it produced a step. */
  round(): boolean {
    const steps = planMetadata({
      nodes: this.nodes,
      short: new Set(),
      gone: this.gone,
      spareBytes: new Map(
        this.#responsive().map((id) => [id, this.small.has(id) ? GROUP_BYTES : Infinity]),
      ),
      groups: [...this.members.keys()].map((group) => this.view(group)),
      groupCount: this.members.size,
      isSteady: false,
    }).filter((step) => step.kind !== 'lead');
    for (const step of steps) {
      if (step.kind === 'nodes') this.#record(step);
      else {
        const before = this.votersOf(step.group);
        this.moves += step.voters.filter((id) => !before.includes(id)).length;
        this.members.set(step.group, step);
      }
    }
    return steps.length > 0;
  }

  settle(): this {
    for (let rounds = 0; this.round(); rounds += 1) expect(rounds).toBeLessThan(500);
    return this;
  }

  votersOf(group: string): string[] {
    return this.members.get(group)!.voters.toSorted();
  }

  get indexVoters(): string[][] {
    return indexGroupNames(this.members.size - 1).map((group) => this.votersOf(group));
  }

  get loads(): Record<string, number> {
    return Object.fromEntries(countEach(this.indexVoters.flat()));
  }

  view(group: string): GroupView {
    const { voters, learners } = this.members.get(group)!;
    const members = [...voters, ...learners].map((nodeId) => ({
      ...{ nodeId, matchIndex: 50, applyLag: 0 },
      isAlive: !this.silent.has(nodeId),
    }));
    const membership = { configurationIndex: 1, voters, learners, isSettled: true, members };
    const slots = { split: 0, isSweeping: false, versions: 1, sizeBytes: GROUP_BYTES };
    return { group, leader: voters[0]!, term: 3, commitIndex: 50, membership, slots };
  }

  #responsive(): string[] {
    return this.nodes.map(({ nodeId }) => nodeId).filter((id) => !this.silent.has(id));
  }

  #record(change: { put: readonly MetadataNodeEntry[]; remove: readonly string[] }): void {
    const nodes = new Map([...this.nodes, ...change.put].map((node) => [node.nodeId, node]));
    for (const nodeId of change.remove) nodes.delete(nodeId);
    this.nodes = Array.from(nodes.values(), (node) => ({ ...node, incarnation: 'log' }));
  }
}

const hostsUpTo = (last: number): string[] =>
  ZONES.flatMap((zone) => Array.from({ length: last }, (_, at) => `${zone}${at + 1}`));

it('a cluster without index hosts records no groups, and moves none', () => {
  expect(new Cluster(4).round()).toBe(false);
});

it('A1, A3: 32 groups spread evenly over 24 nodes, with the fewest copies, and root keeps its voters', () => {
  const cluster = new Cluster(32, ...hostsUpTo(7)).settle();
  expect(new Set(Object.values(cluster.loads))).toEqual(new Set([4]));
  expect(cluster.moves).toBe(3 * 28);
  for (const voters of cluster.indexVoters) expect(voters.map((id) => id[0])).toEqual(ZONES);
  expect(cluster.members.get('root')).toMatchObject({ voters: VOTERS, learners: hostsUpTo(7) });
});

it('A3: a group does not move while one of its replicas is down, nor to a volume that is too small', () => {
  const cluster = new Cluster(2, 'a1', 'b1');
  cluster.silent.add('c0');
  cluster.small.add('b1');
  expect(cluster.settle().moves).toBe(0);
  cluster.silent.clear();
  expect(cluster.settle().loads).toEqual({ a0: 1, a1: 1, b0: 2, c0: 2 });
});

it('A2: an unresponsive node keeps its groups for the grace period, and then loses them within its zone', () => {
  const cluster = new Cluster(2, 'a1').settle();
  for (const nodeId of ['a1', 'b0']) cluster.silent.add(nodeId);
  expect(cluster.settle().loads).toMatchObject({ a0: 1, a1: 1 });
  for (const nodeId of cluster.silent) cluster.gone.add(nodeId);
  expect(cluster.settle().loads).toEqual({ a0: 2, b0: 2, c0: 2 });
});

it('a host that is removed follows root until its groups are elsewhere', () => {
  const cluster = new Cluster(2, 'a1').settle();
  cluster.change([], ['a1']);
  while (cluster.round()) {
    if ('a1' in cluster.loads) expect(cluster.members.get('root')?.learners).toEqual(['a1']);
  }
  expect(cluster.nodes.map(({ nodeId }) => nodeId)).toEqual(VOTERS);
  expect(cluster.members.get('root')?.learners).toEqual([]);
});

it('the removal of a host can be taken back', () => {
  const cluster = new Cluster(2, 'a1').settle();
  cluster.change([], ['a1']);
  cluster.round();
  cluster.change(['a1'], [], 'always');
  expect(cluster.settle().loads).toMatchObject({ a0: 1, a1: 1 });
});

it('a zone that has lost its voter keeps its replicas, and a host can take the seat', () => {
  const cluster = new Cluster(2, 'a1').settle();
  cluster.silent.add('a0');
  cluster.change([], ['a0']);
  expect(cluster.settle().loads).toEqual({ a1: 2, b0: 2, c0: 2 });
  cluster.change(['a1'], []);
  expect(cluster.settle().votersOf('root')).toEqual(['a1', 'b0', 'c0']);
});

it('one command does not change voters and hosts', () => {
  expect(() => new Cluster(2, 'a1').change([], ['a1', 'b0'])).toThrow('separate commands');
});

it('A1: whatever hosts do, each group has one voter in each zone at every step', () => {
  const event = fc.tuple(
    fc.constantFrom('toggle', 'silence', 'grace', 'return', 'round', 'round'),
    fc.constantFrom(...hostsUpTo(2)),
  );
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 6 }),
      fc.array(event, { size: 'large' }),
      (count, events) => {
        const cluster = new Cluster(count);
        for (const [kind, nodeId] of events) {
          const state = cluster.nodes.find((node) => node.nodeId === nodeId)?.state;
          if (kind === 'toggle' && state === undefined) cluster.change([nodeId], [], 'always');
          if (kind === 'toggle' && state === 'host') cluster.change([], [nodeId]);
          if (kind === 'silence' || kind === 'grace') cluster.silent.add(nodeId);
          if (kind === 'grace') cluster.gone.add(nodeId);
          if (kind === 'return')
            for (const set of [cluster.silent, cluster.gone]) set.delete(nodeId);
          cluster.round();
          for (const voters of cluster.indexVoters)
            expect(voters.map((id) => id[0])).toEqual(ZONES);
        }
        for (const set of [cluster.silent, cluster.gone]) set.clear();
        expect(cluster.settle().nodes.some(({ state }) => state === 'draining')).toBe(false);
      },
    ),
    { numRuns: 30 },
  );
});

it.each([
  ['one group needs no host', 1, [], false],
  ['two groups want a second node in the zone', 2, ['b1'], true],
  ['but no third', 2, ['a1'], false],
  ['24 nodes are enough', 64, hostsUpTo(7), false],
])('%s', (_, indexGroups, hosts, isWanted) => {
  expect(wantsIndexHost(new Cluster(1, ...hosts).nodes, 'a', indexGroups)).toBe(isWanted);
});

it.each<[string, string, number, (cluster: Cluster) => unknown, boolean]>([
  ['the others have it', 'a1', 50, () => null, true],
  ['it votes', 'a0', 50, () => null, false],
  [
    'it learns',
    'a1',
    50,
    (c) => c.members.set('index-0', { voters: VOTERS, learners: ['a1'] }),
    false,
  ],
  ['it has an entry that the leader has not committed', 'a1', 51, () => null, false],
])('K2: whether a replica may be deleted when %s', (_, nodeId, index, prepare, isDeleted) => {
  const cluster = new Cluster(1);
  prepare(cluster);
  expect(isUnneeded(nodeId, { term: 2, index }, cluster.view('index-0'))).toBe(isDeleted);
});
