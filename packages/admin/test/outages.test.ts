import { intentKey } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup, StorageNodeEntry } from '@azimuth/placement';
import type { MetadataStatus, OutboxEntry, StorageSighting } from '@azimuth/records';
import { makeMetadataStatus } from '@azimuth/testkit';

import { outagesOf, waitingShare } from '../src/status/outages';

const NOW_MS = 1_700_000_000_000;
const GRACE_MS = 900_000;
const ZONES = ['a', 'b', 'c'];
const NODES = ZONES.flatMap((zone) => [`${zone}-1`, `${zone}-2`]);

/** A map with two nodes per zone and one disk per node. The nodes in `down` failed a minute ago. */
function mapOf(down: readonly string[], more: Partial<ClusterMap> = {}): ClusterMap {
  const nodes = NODES.map((nodeId) => {
    const isDown = down.includes(nodeId);
    const state = isDown ? { state: 'down', downSinceMs: NOW_MS - 60_000 } : { state: 'up' };
    return { nodeId, zone: nodeId.slice(0, 1), ...state } as StorageNodeEntry;
  });
  const group = {
    pgId: 1,
    profile: { k: 4, m: 2 },
    slots: NODES,
    state: 'active',
    isReduced: false,
    backfill: null,
  } as PlacementGroup;
  return {
    version: 1,
    settings: { zones: ZONES } as unknown as ClusterMap['settings'],
    nodes: new Map(nodes.map((node) => [node.nodeId, node])),
    disks: new Map(
      nodes.map(({ nodeId, zone }) => [
        nodeId,
        { diskId: nodeId, nodeId, zone, capacityBytes: 1_000, state: 'online' },
      ]),
    ),
    groups: new Map([[1, group]]),
    ...more,
  };
}

/**
 * The status of a root leader with heartbeats from the nodes in `heard`. Each of their disks holds
 * 100 bytes.
 */
function leaderOf(
  heard: readonly string[],
  holds: Readonly<Record<string, StorageSighting['holdDown']>> = {},
): MetadataStatus {
  const storage = heard.map((nodeId) => {
    const disk = { diskId: nodeId, usedBytes: 100 } as StorageSighting['disks'][number];
    const holdDown = holds[nodeId];
    const sighting = { nodeId, incarnation: 'x', ageMs: 1, disks: [disk] };
    return holdDown === undefined ? sighting : { ...sighting, holdDown };
  });
  return makeMetadataStatus({ storage, nodeGraceMs: GRACE_MS });
}

describe('what is out, and what ends that', () => {
  const outages = (map: ClusterMap, leader = leaderOf(NODES)): unknown =>
    outagesOf({ map, leader, nowMs: NOW_MS });

  it('nothing, while every node is up', () => {
    expect(outages(mapOf([]))).toEqual([]);
  });

  it('a node is waited for until its grace ends, a zone until it returns', () => {
    expect(outages(mapOf(['b-1']))).toEqual([
      {
        scope: 'node',
        name: 'b-1',
        reason: 'down',
        downs: null,
        bytes: 100,
        leftMs: GRACE_MS - 60_000,
      },
    ]);
    expect(outages(mapOf(['b-1', 'b-2']))).toEqual([
      { scope: 'zone', name: 'b', reason: 'down', leftMs: null, downs: null, bytes: 200 },
    ]);
  });

  it('a zone that is retired is not waited for, one in maintenance is', () => {
    const intended = (kind: 'retire' | 'maintenance'): ClusterMap => {
      const intent = { scope: 'zone', name: 'b', kind, sinceMs: 0 } as const;
      return mapOf(['b-1', 'b-2'], { intents: new Map([[intentKey('zone', 'b'), intent]]) });
    };
    expect(outages(intended('retire'))).toMatchObject([{ reason: 'down', leftMs: 0 }]);
    expect(outages(intended('maintenance'))).toMatchObject([
      { reason: 'maintenance', leftMs: null },
    ]);
  });

  it('a zone that responds is held down until the last of its nodes is taken back', () => {
    const [first, second] = [
      { leftMs: 31_000, downs: 6 },
      { leftMs: 29_000, downs: 5 },
    ];
    const down = mapOf(['b-1', 'b-2']);
    expect(outages(down, leaderOf(NODES, { 'b-1': first, 'b-2': second }))).toMatchObject([
      { scope: 'zone', name: 'b', reason: 'hold-down', ...first },
    ]);
    expect(outages(down, leaderOf(NODES, { 'b-2': second }))).toMatchObject([
      { scope: 'node', name: 'b-1', reason: 'down', leftMs: null },
      { scope: 'node', name: 'b-2', reason: 'hold-down', ...second },
    ]);
  });

  it('a new leader, who never heard the node, takes it for as full as the others', () => {
    const others = NODES.filter((nodeId) => nodeId !== 'b-1');
    expect(outages(mapOf(['b-1']), leaderOf(others))).toMatchObject([{ bytes: 100 }]);
    expect(outages(mapOf(['b-1']), leaderOf([]))).toMatchObject([{ bytes: null }]);
  });
});

describe('how much of the repair work waits', () => {
  const entry = (...shardIndexes: number[]): OutboxEntry => ({
    id: '1',
    kind: 'repair',
    createdMs: 0,
    shardIndexes,
    blob: {
      blobId: 'f'.repeat(32),
      pgId: 1,
      sizeBytes: 1 << 20,
      isReduced: false,
      profile: { k: 4, m: 2 },
      blockBytes: 65_536,
    },
  });

  it.each<[string, readonly string[], readonly OutboxEntry[] | undefined, number | null]>([
    ['nothing is known', [], undefined, null],
    ['there is none', ['a-1'], [], 0],
    ['every disk is there', [], [entry(0)], 0],
    ['one of two shards is to go to a disk that is out', ['a-1'], [entry(0), entry(5)], 0.5],
    ['fewer than k shards can be read', ['a-1', 'b-1'], [entry(5)], 1],
  ])('%s', (_what, down, entries, share) => {
    expect(waitingShare(mapOf(down), entries)).toBe(share);
  });
});
