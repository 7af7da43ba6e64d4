import type {
  ClusterMap,
  DiskEntry,
  DiskState,
  NodeState,
  StorageNodeEntry,
} from '@azimuth/placement';

import { planNodes, planPlacement } from '../src/control/control-plan';
import type { ControlInput } from '../src/control/control-plan';
import { NodeMonitor } from '../src/control/node-monitor';
import { storageSightings } from '../src/control/storage-sightings';

const ZONES = ['a', 'b', 'c'];

function mapOf(
  states: Readonly<Record<string, NodeState>> = {},
  disks: Record<string, DiskState> = {},
): ClusterMap {
  const nodes: StorageNodeEntry[] = [];
  const entries: DiskEntry[] = [];
  for (const zone of ZONES) {
    for (const number of [1, 2]) {
      const nodeId = `${zone}-${number}`;
      nodes.push({
        nodeId,
        zone,
        host: '127.0.0.1',
        bulkPort: 1,
        rpcPort: 2,
        adminPort: 3,
        incarnation: 'i1',
        state: states[nodeId] ?? 'up',
        ...(states[nodeId] === 'down' ? { downSinceMs: 0 } : {}),
      });
      const diskId = `disk-${nodeId}`;
      const state = disks[diskId] ?? 'online';
      entries.push({ diskId, nodeId, zone, capacityBytes: 1e12, state });
    }
  }
  return {
    version: 1,
    settings: {
      clusterId: 'c',
      region: 'r',
      zones: ZONES,
      indexGroups: 1,
      erasureProfile: { k: 4, m: 2 },
      replicaProfile: { k: 1, m: 2 },
      inlineBytesMax: 1,
      replicaBytesMax: 2,
      blockBytes: 3,
    },
    nodes: new Map(nodes.map((node) => [node.nodeId, node])),
    disks: new Map(entries.map((disk) => [disk.diskId, disk])),
    groups: new Map(),
  };
}

function heard(
  times: Readonly<Record<string, readonly number[]>>,
  incarnation = 'i1',
): NodeMonitor {
  const monitor = new NodeMonitor(1_500);
  for (const [nodeId, all] of Object.entries(times)) {
    for (const nowMs of all) monitor.hear({ nodeId, incarnation, disks: [] }, nowMs);
  }
  return monitor;
}

function input(changes: Partial<ControlInput>): ControlInput {
  return {
    map: mapOf(),
    sightings: new Map(),
    nowMs: 10_000,
    listeningSinceMs: 0,
    heartbeatTimeoutMs: 3_000,
    steadyMs: 1_000,
    ...changes,
  };
}

const everyone = (last: number) =>
  Object.fromEntries([...mapOf().nodes.keys()].map((nodeId) => [nodeId, [last]]));

describe('plan of the root leader for nodes', () => {
  it('marks down who was unresponsive for longer than the time-out, and only those', () => {
    const times = { ...everyone(9_000), 'b-2': [6_999] };
    const plan = planNodes(input({ sightings: heard(times).sightings }));
    expect(plan).toMatchObject([{ name: 'SetNodeState', args: { nodeId: 'b-2', state: 'down' } }]);
  });

  it('C1: a new leader gives every node the whole time-out', () => {
    expect(planNodes(input({ listeningSinceMs: 7_000 }))).toEqual([]);
    expect(planNodes(input({ listeningSinceMs: 6_999 }))).toHaveLength(6);
  });

  it('C2: heartbeats of an earlier incarnation do not count', () => {
    const sightings = heard(everyone(10_000), 'i0').sightings;
    expect(planNodes(input({ sightings }))).toHaveLength(6);
  });

  it('takes a node back only after steady heartbeats', () => {
    const map = mapOf({ 'a-1': 'down' });
    const plan = (times: readonly number[]) =>
      planNodes(input({ map, sightings: heard({ ...everyone(10_000), 'a-1': times }).sightings }));
    expect(plan([10_000])).toEqual([]);
    expect(plan([9_500, 10_000])).toEqual([]);
    expect(plan([7_000, 9_500, 10_000])).toEqual([]);
    expect(plan([9_000, 9_500, 10_000])).toMatchObject([
      { name: 'SetNodeState', args: { nodeId: 'a-1', incarnation: 'i1', state: 'up' } },
    ]);
  });

  it('C3: a node that flaps must be steady for twice as long each time, up to a minute', () => {
    const map = mapOf({ 'a-1': 'down' });
    const monitor = new NodeMonitor(1_500);
    for (const nodeId of map.nodes.keys()) {
      monitor.hear({ nodeId, incarnation: 'i1', disks: [] }, 0);
    }
    const takenBackAfterMs = (): number => {
      const fromMs = monitor.sightings.get('a-1')!.lastDownMs + 10_000;
      for (let nowMs = fromMs; ; nowMs += 500) {
        for (const nodeId of map.nodes.keys()) {
          monitor.hear({ nodeId, incarnation: 'i1', disks: [] }, nowMs);
        }
        const { sightings } = monitor;
        if (planNodes(input({ map, sightings, nowMs })).length > 0) return nowMs - fromMs;
      }
    };
    const waits: number[] = [];
    for (let flap = 1; flap <= 8; flap += 1) {
      monitor.noteDown('a-1', monitor.sightings.get('a-1')!.lastSeenMs);
      waits.push(takenBackAfterMs());
    }
    expect(waits).toEqual([1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]);
    monitor.noteDown('a-1', monitor.sightings.get('a-1')!.lastSeenMs + 700_000);
    expect(takenBackAfterMs()).toBe(1_000);
  });

  it('C4: a node that refuses connections is down at once, and stays down', () => {
    const map = mapOf();
    const monitor = heard(
      Object.fromEntries([...map.nodes.keys()].map((id) => [id, [0, 1_000, 2_000]])),
    );
    const { sightings } = monitor;
    const plan = planNodes(input({ map, sightings, nowMs: 2_100, ended: new Set(['i1']) }));
    expect(plan[0]).toMatchObject({ args: { nodeId: 'a-1', state: 'down' } });
    monitor.noteDown('a-1', 2_100);
    expect(planNodes(input({ map: mapOf({ 'a-1': 'down' }), sightings, nowMs: 2_200 }))).toEqual(
      [],
    );
  });

  describe('C6: a node that announces its stop', () => {
    const last = { nodeId: 'a-1', incarnation: 'i1', disks: [], isStopping: true };

    it('is down at once, unless another zone is hurt or there is none', () => {
      const monitor = heard(everyone(9_000));
      monitor.hear(last, 9_900);
      const plan = (map: ClusterMap) =>
        planNodes(input({ map, sightings: monitor.sightings })).map(({ reason }) => reason);
      expect(plan(mapOf())).toEqual(['it stops']);
      expect(plan(mapOf({ 'b-1': 'down' }))).toEqual([]);
      const nodes = new Map([...mapOf().nodes].filter(([, { zone }]) => zone === 'a'));
      expect(plan({ ...mapOf(), nodes })).toEqual([]);
    });

    it('does not come back by that heartbeat, and is not held down after its restart', () => {
      const monitor = heard({ ...everyone(9_000), 'a-1': [8_000, 9_000] });
      monitor.hear(last, 9_900);
      const map = mapOf({ 'a-1': 'down' });
      expect(planNodes(input({ map, sightings: monitor.sightings }))).toEqual([]);
      monitor.hear({ ...last, incarnation: 'i2' }, 10_000);
      monitor.noteDown('a-1', 10_100);
      monitor.hear({ ...last, incarnation: 'i3', isStopping: false }, 11_000);
      expect(monitor.sightings.get('a-1')?.downs).toBe(0);
    });
  });

  describe('C5: a node that fails a probe', () => {
    function planAfterProbe({ states = {}, heardMs = 9_000, nowMs = 10_000, downs = 0 }) {
      const map = mapOf(states);
      const nodes = new Map(map.nodes).set('b-1', {
        ...map.nodes.get('b-1')!,
        incarnation: 'probed',
      });
      const monitor = heard({ 'b-1': [heardMs] }, 'probed');
      const sightings = new Map([
        ['b-1', { ...monitor.sightings.get('b-1')!, steadySinceMs: 0, downs }],
      ]);
      const probed = { startedMs: 9_800, unresponsive: new Set(['probed']) };
      return planNodes(
        input({ map: { ...map, nodes }, sightings, probed, nowMs, listeningSinceMs: 9_900 }),
      );
    }

    it.each([
      ['under a new leader', {}],
      ['beside a node of its zone that is down', { states: { 'b-2': 'down' } }],
    ])('is down at once %s', (_, story) => {
      expect(planAfterProbe(story)).toMatchObject([{ args: { nodeId: 'b-1', state: 'down' } }]);
    });

    it.each([
      ['it has sent a heartbeat since', { heardMs: 9_900 }],
      ['the probe is old', { nowMs: 11_400 }],
      ['a node of another zone is down', { states: { 'c-1': 'down' } }],
      ['it flaps', { downs: 2 }],
    ])('stays up when %s', (_, story) => {
      expect(planAfterProbe(story)).toEqual([]);
    });

    it('is back with its next heartbeat, however late', () => {
      const monitor = heard({ ...everyone(10_000), 'a-1': [8_000] });
      monitor.noteDown('a-1', 9_000, { isOnlySuspected: true });
      const known = input({ map: mapOf({ 'a-1': 'down' }), sightings: monitor.sightings });
      expect(planNodes(known)).toEqual([]);
      monitor.hear({ nodeId: 'a-1', incarnation: 'i1', disks: [] }, 10_000);
      expect(planNodes(known)).toMatchObject([{ args: { nodeId: 'a-1', state: 'up' } }]);
    });

    it('counts as flapping after stalls too short to interrupt its heartbeats', () => {
      const monitor = heard({ 'a-1': [0] });
      for (const nowMs of [1_000, 2_000]) {
        monitor.noteDown('a-1', nowMs - 100, { isOnlySuspected: true });
        monitor.hear({ nodeId: 'a-1', incarnation: 'i1', disks: [] }, nowMs);
      }
      expect(monitor.sightings.get('a-1')?.downs).toBe(2);
    });
  });

  it('C1: a node that has just registered has the whole time-out for its first heartbeat', () => {
    const known = { map: mapOf(), sightings: new Map(), registeredMs: new Map([['i1', 60_000]]) };
    expect(planNodes(input({ ...known, nowMs: 62_000 }))).toEqual([]);
    expect(planNodes(input({ ...known, nowMs: 64_000 }))).toHaveLength(6);
  });

  it('C3: says for how much longer a node that responds is kept out', () => {
    const monitor = heard({ 'a-1': [0], 'b-1': [0] });
    for (let downs = 1; downs <= 6; downs += 1) {
      monitor.noteDown('a-1', 20_000 * downs);
      monitor.hear({ nodeId: 'a-1', incarnation: 'i1', disks: [] }, 20_000 * downs + 10_000);
    }
    monitor.hear({ nodeId: 'a-1', incarnation: 'i1', disks: [] }, 131_000);
    const at = (nowMs: number, map = mapOf({ 'a-1': 'down' })): unknown =>
      storageSightings({ ...input({ map, sightings: monitor.sightings }), nowMs }).find(
        ({ nodeId }) => nodeId === 'a-1',
      )?.holdDown;
    expect(at(131_500)).toEqual({ leftMs: 31_000, downs: 6 });
    // The node misses its heartbeats again, and later recovers.
    expect(at(140_000)).toBeUndefined();
    expect(at(131_500, mapOf())).toBeUndefined();
  });

  it('C3: a node that starts again and again is held down, though it is never unresponsive', () => {
    const monitor = heard(everyone(0));
    const nodeId = 'a-1';
    const disks: never[] = [];
    const planAt = (nowMs: number, incarnation: string, state: NodeState) => {
      for (const other of mapOf().nodes.keys()) {
        if (other !== nodeId) monitor.hear({ nodeId: other, incarnation: 'i1', disks }, nowMs);
      }
      monitor.hear({ nodeId, incarnation, disks }, nowMs);
      const map = mapOf({ [nodeId]: state });
      const nodes = new Map(map.nodes);
      nodes.set(nodeId, { ...nodes.get(nodeId)!, incarnation });
      const { sightings } = monitor;
      return planNodes(input({ map: { ...map, nodes }, sightings, nowMs, listeningSinceMs: 0 }));
    };
    // A single restart causes no hold-down.
    expect(planAt(1_000, 'i2', 'up')).toEqual([]);
    for (const [life, nowMs] of [2_000, 3_000, 4_000].entries()) {
      const incarnation = `i${3 + life}`;
      expect(planAt(nowMs, incarnation, 'up')).toMatchObject([
        { args: { nodeId, incarnation, state: 'down' }, reason: 'it restarts repeatedly' },
      ]);
      monitor.noteDown(nodeId, nowMs);
    }
    // The third repetition is held for four times as long as the first would be.
    for (let nowMs = 5_000; nowMs < 12_000; nowMs += 1_000) {
      expect(planAt(nowMs, 'i5', 'down')).toEqual([]);
    }
    expect(planAt(12_000, 'i5', 'down')).toMatchObject([{ args: { nodeId, state: 'up' } }]);
    expect(planAt(12_500, 'i5', 'up')).toEqual([]);
  });

  describe('C7: a node that has flapped six times', () => {
    /** Plans for a node whose last heartbeat came after a gap, while the others are steady. */
    function plan(
      map: ClusterMap,
      { flapping = ['a-1'], restartedMs = -Infinity, dead = '' } = {},
    ) {
      const sightings = new Map(heard(everyone(10_000)).sightings);
      for (const [nodeId, sighting] of sightings) {
        if (flapping.includes(nodeId))
          sightings.set(nodeId, { ...sighting, downs: 6, lastDownMs: 0, restartedMs });
        else if (nodeId === dead || map.nodes.get(nodeId)?.state === 'down')
          sightings.delete(nodeId);
      }
      return planNodes(input({ map, sightings })).map(({ name, args }) =>
        name === 'SetNodeState' ? `${args.nodeId} ${args.state}` : name,
      );
    }
    const restarted = { restartedMs: 10_000 };
    const group = {
      pgId: 1,
      profile: { k: 4, m: 2 },
      slots: [...mapOf().disks.keys()],
      state: 'active',
      isReduced: false,
      backfill: null,
    } as const;
    const withDisk = (map: ClusterMap, state: DiskState): ClusterMap => ({
      ...map,
      disks: mapOf({}, { 'disk-c-1': state }).disks,
      groups: new Map([[1, group]]),
    });
    const only = (map: ClusterMap, ...ids: string[]): ClusterMap => ({
      ...map,
      nodes: new Map([...map.nodes].filter(([nodeId]) => ids.includes(nodeId))),
    });
    const maintenance = { scope: 'zone', name: 'c', kind: 'maintenance', sinceMs: 0 } as const;

    it('is not marked down for a heartbeat that is late but within the time-out', () => {
      expect(plan(mapOf())).toEqual([]);
    });

    it.each<[string, (states: Record<string, NodeState>) => ClusterMap]>([
      ['another zone is down', (a) => mapOf({ ...a, 'c-1': 'down', 'c-2': 'down' })],
      ['a disk of another zone is down', (a) => withDisk(mapOf(a), 'down')],
      ['a disk of another zone is being rebuilt', (a) => withDisk(mapOf(a), 'lost')],
      ['it is the only node', (a) => only(mapOf(a), 'a-1')],
      ['there are two nodes', (a) => only(mapOf(a), 'a-1', 'b-1')],
      [
        'another zone is full',
        (a) => mapOf({ ...a, 'a-2': 'down' }, { 'disk-c-1': 'full', 'disk-c-2': 'full' }),
      ],
      [
        'another zone is in maintenance',
        (a) => ({ ...mapOf({ ...a, 'a-2': 'down' }), intents: new Map([['zone/c', maintenance]]) }),
      ],
    ])('stays up after a restart, and returns with its first heartbeat, when %s', (_, make) => {
      expect(plan(make({}), restarted)).toEqual([]);
      expect(plan(make({ 'a-1': 'down' }))).toEqual(['a-1 up']);
    });

    it('is held down beside a lost disk that has no slots any more', () => {
      expect(plan(mapOf({}, { 'disk-c-1': 'lost' }), restarted)).toEqual(['a-1 down']);
    });

    it('returns in the round that notices the failure of another zone', () => {
      expect(plan(mapOf({ 'a-1': 'down' }), { dead: 'c-1' })).toEqual(['c-1 down', 'a-1 up']);
    });

    it('is not held down together with a node of another zone', () => {
      expect(plan(mapOf(), { ...restarted, flapping: ['a-1', 'b-1'] })).toEqual(['a-1 down']);
    });
  });

  it('C3: a node that was marked down and starts anew has flapped once, not twice', () => {
    const monitor = heard({ 'a-1': [0] });
    monitor.noteDown('a-1', 3_500);
    monitor.hear({ nodeId: 'a-1', incarnation: 'i2', disks: [] }, 5_000);
    expect(monitor.sightings.get('a-1')?.downs).toBe(1);
  });

  it('takes over disk states, except that fenced and lost disks stay so until they register', () => {
    const stats = { capacityBytes: 1, usedBytes: 1, shardCount: 0, corruptShards: 0 };
    const plan = (from: DiskState, to: DiskState) => {
      const monitor = heard(everyone(10_000));
      const disks = [{ diskId: 'disk-a-1', state: to, ...stats }];
      monitor.hear({ nodeId: 'a-1', incarnation: 'i1', disks }, 10_000);
      return planNodes(
        input({ map: mapOf({}, { 'disk-a-1': from }), sightings: monitor.sightings }),
      );
    };
    expect(plan('online', 'full')).toMatchObject([
      { name: 'SetDiskState', args: { state: 'full' } },
    ]);
    expect(plan('full', 'online')).toHaveLength(1);
    expect(plan('online', 'fenced')).toHaveLength(1);
    expect(plan('fenced', 'online')).toEqual([]);
    expect(plan('lost', 'online')).toEqual([]);
    expect(plan('online', 'online')).toEqual([]);
  });

  it('opens groups over the nodes that are up', () => {
    const options = { isSettled: true, nowMs: 0, nodeGraceMs: 1 };
    expect(planPlacement(mapOf(), options)).toMatchObject([{ name: 'OpenGroups' }]);
  });
});
