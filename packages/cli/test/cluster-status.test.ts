import { servesAllData } from '@azimuth/admin';
import { intentKey } from '@azimuth/placement';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';
import type { MetadataStatus, VolumeStatus } from '@azimuth/records';
import { makeMetadataStatus, makeReplicaStatus } from '@azimuth/testkit';

import type { KnownMetadataNode } from '../../admin/src/metadata-status';
import { summarizeCluster, unreadableSlots } from '../../admin/src/status/cluster-status';
import type { ClusterResponses } from '../../admin/src/status/cluster-status';
import { healthOf } from '../../admin/src/status/health';
import type { CheckedStatus } from '../../admin/src/status/health';
import { afterLoss } from '../../admin/src/status/loss-preview';
import { parseS3Url } from '../src/commands/explain';
import { renderStatus, renderSummary } from '../src/output/status-text';
import { renderBytes, renderTable } from '../src/output/table';

const ZONES = ['a', 'b', 'c'];

function makeMap(downZone: string | null = null, more: readonly PlacementGroup[] = []): ClusterMap {
  const disks = ZONES.map((zone) => ({
    diskId: `disk-${zone}`,
    nodeId: `${zone}-storage-1`,
    zone,
    capacityBytes: 1024,
    state: 'online' as const,
  }));
  const group: PlacementGroup = {
    pgId: 1,
    profile: { k: 2, m: 1 },
    slots: disks.map(({ diskId }) => diskId),
    state: 'active',
    isReduced: false,
    backfill: null,
  };
  return {
    version: 1,
    settings: {
      clusterId: '0'.repeat(32),
      region: 'us-east-1',
      zones: ZONES,
      erasureProfile: { k: 2, m: 1 },
      replicaProfile: { k: 1, m: 2 },
      inlineBytesMax: 0,
      replicaBytesMax: 0,
      blockBytes: 4096,
      indexGroups: 1,
    },
    nodes: new Map(
      disks.map(({ nodeId, zone }) => [
        nodeId,
        {
          nodeId,
          zone,
          host: '127.0.0.1',
          bulkPort: 1,
          rpcPort: 2,
          adminPort: 3,
          incarnation: 'x',
          state: zone === downZone ? ('down' as const) : ('up' as const),
        },
      ]),
    ),
    disks: new Map(disks.map((disk) => [disk.diskId, disk])),
    groups: new Map([group, ...more].map((entry) => [entry.pgId, entry])),
  };
}

function makeStatus(zone: string, role: string, term: number): MetadataStatus {
  const groups = [makeReplicaStatus({ role, term, commitIndex: 10, lastApplied: 8 })];
  return makeMetadataStatus({ nodeId: `${zone}-metadata-1`, zone, groups });
}

const OUTBOX = { repairEntries: 1, missingShards: 2, garbageEntries: 3, restripeEntries: 4 };

function voterOf(zone: string): KnownMetadataNode {
  return { nodeId: `${zone}-metadata-1`, zone, state: 'voter', mayLead: true };
}

function responses(more: Partial<ClusterResponses> = {}): ClusterResponses {
  return {
    map: makeMap(),
    metadataNodes: ZONES.map((zone) => voterOf(zone)),
    statuses: [makeStatus('a', 'leader', 3), makeStatus('b', 'follower', 3)],
    outboxes: [{ group: 'index-0', counts: OUTBOX }],
    unreadableShards: 0,
    corruptShards: new Map(),
    repairs: { entries: [], total: 0, objects: new Map() },
    repair: null,
    scrubs: [],
    nowMs: 0,
    ...more,
  };
}

const ALL_RESPOND = ZONES.map((zone) => makeStatus(zone, zone === 'a' ? 'leader' : 'follower', 3));
const IN_ZONE_B: PlacementGroup = {
  ...makeMap().groups.get(1)!,
  pgId: 2,
  profile: { k: 1, m: 0 },
  slots: ['disk-b'],
  zone: 'b',
};

describe('the first line of azimuth status', () => {
  const linesOf = (more: Partial<ClusterResponses>, faults: Partial<CheckedStatus> = {}) => {
    const counts = { ...OUTBOX, missingShards: 0, restripeEntries: 0 };
    const calm = { statuses: ALL_RESPOND, outboxes: [{ group: 'index-0', counts }] };
    const status = {
      ...summarizeCluster(responses({ ...calm, ...more })),
      isDeletionHeld: false,
      pausedJobs: [],
      keyFaults: [],
      serverFaults: [],
      ...faults,
      backup: null,
    };
    return renderSummary({ ...status, health: healthOf(status), lifecycle: [] } as never, 0, false);
  };

  it.each<[string, Partial<ClusterResponses>, Partial<CheckedStatus>?]>([
    ['healthy: the cluster can survive the loss of any one zone; nothing to do', {}],
    [
      'degraded: the cluster cannot survive another failure (zone b is down); start it again, ' +
        'and read what it prints if it refuses; if it is permanently lost, run `azimuth zone retire b`',
      { map: makeMap('b') },
    ],
    [
      '(the metadata node c-metadata-1 does not respond); start its server',
      { statuses: ALL_RESPOND.slice(0, 2) },
    ],
    ['any one zone (3 shards missing); wait for the repair', { unreadableShards: 3 }],
    [
      'add a server to its zone, run `azimuth node replace n --wait`, and then `azimuth node remove n`',
      {},
      { outages: [{ scope: 'node', name: 'n', reason: 'down', leftMs: 0, downs: null, bytes: 0 }] },
    ],
    ['(repair is paused); run `azimuth jobs resume repair`', {}, { pausedJobs: ['repair'] }],
    [
      'unavailable: reads and writes fail (no quorum: 1 of 3 metadata nodes respond); start',
      { map: null, statuses: ALL_RESPOND.slice(2) },
    ],
    ['unavailable: reads and writes fail (root has no leader)', { map: null }],
    [
      '(the metadata of a-metadata-1 is older than its disks); restore the newer metadata',
      {
        map: null,
        metadataNodes: [voterOf('a')],
        statuses: [{ ...makeStatus('a', 'leader', 3), isOlderThanDisks: true }],
      },
    ],
  ])('%s', (expected, more, faults = {}) => {
    expect(linesOf(more, faults)[0]).toContain(expected);
  });

  it('advises to wait for the rebuild of a replica only while its group has a leader', () => {
    const rebuilding = { damagedReplicas: [{ nodeId: 'n', group: 'root' }] };
    const statuses = ['a', 'b', 'c'].map((zone) => makeStatus(zone, 'follower', 3));
    expect(linesOf({}, rebuilding)[0]).toContain('(n rebuilds its replica of root); wait');
    expect(linesOf({ statuses }, rebuilding).join('\n')).toContain('that needs a leader');
  });

  it('advises to accept a loss beyond the parity, until that is done', () => {
    const lost = { ...IN_ZONE_B, state: 'sealed', slots: ['removed'] } as const;
    const lineOf = (group: PlacementGroup) => linesOf({ map: makeMap(null, [group]) })[0];
    expect(lineOf(lost)).toContain(
      '`azimuth recovery loss list`, and then `azimuth recovery loss accept --yes`',
    );
    expect(lineOf({ ...lost, acceptedLoss: ['removed'] })).toMatch(/^healthy/);
  });

  it('does not wait for a re-striping that the layout rules out', () => {
    const map = makeMap(null);
    const { backlog, zones } = summarizeCluster(responses({ map }));
    const waiting = { backlog: { ...backlog, restripeEntries: 3 } };
    expect(linesOf({ map }, waiting)[0]).toMatch(/^degraded.*add disks/);
    expect(linesOf({ map }, { ...waiting, zones: zones.slice(1) })[0]).toMatch(/^healthy.*2 zones/);
  });

  it('is not healthy while one of three zones has half of the voters', () => {
    const { metadata } = summarizeCluster(responses({ statuses: ALL_RESPOND }));
    const [line] = linesOf({}, { metadata: [...metadata, { ...metadata[1]!, nodeId: 'b-2' }] });
    expect(line).toMatch(/^degraded.*no quorum without zone b.*`azimuth metadata remove b-2`/);
  });

  it('advises to empty a fenced disk before it is taken out', () => {
    const map = makeMap(null);
    const disks = [...map.disks].map(([id, disk]) => [id, { ...disk, state: 'fenced' }] as const);
    const [line] = linesOf({ map: { ...map, disks: new Map(disks) } });
    expect(line).toMatch(/add a disk.*disk replace \S+ --wait.*without the old disk.*disk remove/);
  });

  it('advises to start the only server, once, and names no others', () => {
    const [first, second] = linesOf({ map: null, metadataNodes: [voterOf('a')], statuses: [] });
    expect(first).toContain('does not respond); start its server, and read what it prints if it');
    expect(second).not.toContain('also:');
  });

  it('advises to wait only while enough shards are left for a repair', () => {
    const blob = { blobId: 'x', pgId: 1, profile: { k: 2, m: 1 }, sizeBytes: 9, blockBytes: 4096 };
    const textOf = (shardIndexes: number[]): string => {
      const repairs = { entries: [{ blob, shardIndexes }] as never, total: 1, objects: new Map() };
      const counts = { ...OUTBOX, missingShards: shardIndexes.length };
      return linesOf({ repairs, outboxes: [{ group: 'index-0', counts }] }).join('\n');
    };
    expect(textOf([1])).toContain('(1 shard missing); wait for the repair');
    expect(textOf([1, 2])).toContain(
      'unavailable: some data cannot be read now (too few shards are left to repair 1 blob); ' +
        'if disks were replaced by older copies, put the newer ones back',
    );
    expect(textOf([1, 2])).not.toContain('wait');
  });

  it('raises no alarm for ONEZONE_IA groups that may have no object', () => {
    const map = makeMap('b', [IN_ZONE_B]);
    expect(linesOf({ map }).join('\n')).not.toMatch(/ONEZONE|cannot be rebuilt|also:/);
    expect(unreadableSlots(map)).toMatchObject([{ group: { pgId: 1 } }]);
  });
});

describe('the preview of a loss', () => {
  it.each([
    ['zone', 'b', null, { hasQuorum: true, losses: [0], metadataNodes: 1, groupsUnreadable: 1 }],
    ['disk', 'disk-a', null, { losses: [0], metadataNodes: 0, groupsHit: 1, groupsUnreadable: 0 }],
    ['disk', 'disk-a', 'c', { hasQuorum: true, losses: [], groupsUnreadable: 1 }],
    ['zone', 'a', 'c', { hasQuorum: false, losses: [] }],
  ] as const)('%s %s, while zone %s is down', (scope, name, down, expected) => {
    const statuses = ALL_RESPOND.filter(({ zone }) => zone !== down);
    const now = { ...responses({ statuses }), map: makeMap(down, [IN_ZONE_B]) };
    expect(afterLoss(now, { scope, name }, new Set())).toMatchObject(expected);
  });

  it('does not count a group without shards', () => {
    const now = { ...responses({ statuses: ALL_RESPOND }), map: makeMap(null, [IN_ZONE_B]) };
    expect(afterLoss(now, { scope: 'zone', name: 'b' }, new Set([2])).groupsUnreadable).toBe(0);
  });
});

describe('azimuth status', () => {
  it('adds up what waits for repair and what lies on disks that cannot be read', () => {
    const status = summarizeCluster(responses({ unreadableShards: 40 }));
    expect(status.shardsMissing).toBe(42);
    expect(renderStatus(status, 0).at(-1)).toBe('42 shards missing');
  });

  it('counts shards that a scrub found corrupt', () => {
    const disk = { diskId: 'disk-a', state: 'online' as const, capacityBytes: 1024, usedBytes: 1 };
    const heartbeat = {
      nodeId: 'a-storage-1',
      incarnation: 'x',
      ageMs: 1,
      disks: [{ ...disk, shardCount: 9, corruptShards: 5 }],
    };
    const statuses = [{ ...makeStatus('a', 'leader', 3), storage: [heartbeat] }];
    expect(summarizeCluster(responses({ statuses })).shardsMissing).toBe(7);
    const corruptShards = new Map([['disk-a', 1]]);
    expect(summarizeCluster(responses({ statuses, corruptShards })).shardsMissing).toBe(3);
  });

  it.each([
    ['no map', { map: null }],
    ['an index group that does not respond', { outboxes: [{ group: 'index-0', counts: null }] }],
    ['a group that nobody was asked about', { outboxes: [] }],
    ['a placement group that cannot be listed anywhere', { unreadableShards: null }],
  ])('never says zero when it cannot know: %s', (_what, more) => {
    const status = summarizeCluster(responses(more));
    expect(status.shardsMissing).toBeNull();
    expect(renderStatus(status, 0).at(-1)).toContain('unknown');
  });

  it('shows no zone as up when nobody responds', () => {
    const { zones } = summarizeCluster(responses({ map: null, statuses: [] }));
    expect(zones.map(({ state }) => state)).toEqual(['down', 'down', 'down']);
  });

  it('fails when data cannot be read, and then does not say that repair has nothing to do', () => {
    const one = makeMap('b');
    const nodes = [...one.nodes].map(
      ([id, node]) => [id, { ...node, state: node.zone === 'a' ? 'up' : 'down' }] as const,
    );
    const counts = { shardsToDo: 0, bytesToDo: 0, bytesPerSecond: 0, groupsUnverified: 0 };
    const stuckMoves = [{ pgId: 1, blobs: 14 }];
    const report = { holder: 'c', ...counts, blobsAtRisk: [], verification: null, stuckMoves };
    const repair = { reportedMs: 0, verificationRequestedMs: 0, report };
    const status = summarizeCluster(responses({ map: { ...one, nodes: new Map(nodes) }, repair }));
    expect(servesAllData(summarizeCluster(responses({ map: one })))).toBe(true);
    expect(servesAllData(status)).toBe(false);
    expect(renderStatus(status, 0).join('\n')).toMatch(
      /repair: 2 slots on disks that cannot be read\n.*group 1 is stuck: 14 blobs.*\n.*1 placement group cannot/,
    );
  });

  it('takes a leader of an old term for none', () => {
    const statuses = [makeStatus('a', 'leader', 3), makeStatus('b', 'candidate', 4)];
    expect(summarizeCluster(responses({ statuses })).raftGroups).toMatchObject([
      { group: 'root', leader: null, term: 4, commitIndex: 10, applyLag: 2 },
    ]);
  });

  it('shows a zone that is out, and its slots as unreadable', () => {
    const map = makeMap('b');
    expect(summarizeCluster(responses({ map })).zones[1]).toEqual({
      zone: 'b',
      state: 'down',
      intent: null,
      storageNodesUp: 0,
      storageNodes: 1,
      metadataNodesUp: 1,
      metadataNodes: 1,
    });
    expect(unreadableSlots(map)).toMatchObject([{ group: { pgId: 1 }, slots: [1] }]);
    expect(summarizeCluster(responses({ map })).placementGroups).toEqual({
      whole: 0,
      degraded: 1,
      reduced: 0,
    });
  });

  it('shows the metadata nodes of the cluster, who leads, and a zone in maintenance that is down', () => {
    const intent = { scope: 'zone' as const, name: 'b', kind: 'maintenance' as const, sinceMs: 0 };
    const map = { ...makeMap('b'), intents: new Map([[intentKey('zone', 'b'), intent]]) };
    const joining = { ...voterOf('c'), nodeId: 'c-metadata-2', state: 'joining' as const };
    const metadataNodes = [voterOf('a'), { ...voterOf('b'), mayLead: false }, joining];
    const status = summarizeCluster(responses({ map, metadataNodes }));
    expect(status.metadata).toMatchObject([
      { nodeId: 'a-metadata-1', isReachable: true, leads: ['root'] },
      { nodeId: 'b-metadata-1', isReachable: true, leads: [], mayLead: false },
      { nodeId: 'c-metadata-2', isReachable: false, state: 'joining' },
    ]);
    // A joining node has no vote yet.
    expect(status.zones[2]).toMatchObject({ zone: 'c', metadataNodes: 0, intent: null });
    const text = renderStatus(status, 0).join('\n');
    expect(text).toMatch(/^b +down, maintenance +0 of 1 +1 of 1$/m);
    expect(text).toMatch(/^c-metadata-2 +c +joining, unreachable +\? +\? +yes +-$/m);
  });

  it('shows the free space of metadata volumes, and says what helps when it is short', () => {
    const gib = 1024 ** 3;
    const space = { capacityBytes: 9 * gib, freeBytes: 4 * gib, neededBytes: gib };
    const ample: VolumeStatus = { room: 'ample', ...space };
    const linesWith = (volume: VolumeStatus): string => {
      const statuses = [{ ...makeStatus('a', 'leader', 3), volume }];
      return renderStatus(summarizeCluster(responses({ statuses })), 0).join('\n');
    };
    expect(linesWith(ample)).toMatch(/^a-metadata-1 .* 4.0 GiB +9.0 GiB /m);
    expect(linesWith(ample)).not.toContain('too little free space');
    const short = linesWith({ ...ample, room: 'short', freeBytes: gib / 2 });
    expect(short).toMatch(/too little free space:\n +a-metadata-1: 512.0 MiB free.*\n +delete/);
  });

  it('says what an operator wants of a disk, and when it is drained', () => {
    const intent = { scope: 'zone', name: 'b', kind: 'drain', sinceMs: 0 } as const;
    const map = { ...makeMap(), intents: new Map([['zone/b', intent]]) };
    const intents = (at: typeof map): unknown[] =>
      summarizeCluster(responses({ map: at })).storage.map(({ disks }) => disks[0]?.intent);
    expect(intents(map)).toEqual([null, 'drain', null]);
    const disk = { ...map.disks.get('disk-b')!, drainedMs: 1 };
    const drained = { ...map, disks: new Map([...map.disks, ['disk-b', disk]]) };
    expect(intents(drained)).toEqual([null, 'drained', null]);
    const lines = renderStatus(summarizeCluster(responses({ map: drained })), 0);
    expect(lines.join()).toContain('online, drained');
  });

  it('distinguishes damage from a rebuild as a precaution', () => {
    const finding = { group: 'root', problem: 'state', remedy: 'local', foundMs: 0 } as const;
    const findings = [finding, { ...finding, isPrecaution: true }];
    const status = summarizeCluster(
      responses({ statuses: [{ ...makeStatus('a', 'leader', 3), findings }] }),
    );
    const lines = renderStatus(status, 0).filter((line) => line.includes('state of root'));
    expect(lines).toEqual([
      expect.stringContaining('found a corrupt state of root and rebuilt it from its own disk'),
      expect.stringContaining('rebuilt state of root as a precaution'),
    ]);
    expect(lines[1]).not.toContain('damage');
  });

  it('counts each placement group once', () => {
    const base = makeMap().groups.get(1)!;
    const map = makeMap(null, [
      { ...base, pgId: 2, isReduced: true },
      { ...base, pgId: 3, state: 'sealed', backfill: { slot: 0, targetDiskId: 'disk-b' } },
    ]);
    expect(summarizeCluster(responses({ map })).placementGroups).toEqual({
      whole: 1,
      degraded: 1,
      reduced: 1,
    });
  });
});

describe('azimuth bucket explain', () => {
  it('takes keys with slashes, spaces and newlines', () => {
    expect(parseS3Url('s3://photos/a/b c\nd')).toEqual({ bucket: 'photos', key: 'a/b c\nd' });
  });

  it.each(['s3://photos', 's3://photos/'])('takes %p for the bucket', (url) => {
    expect(parseS3Url(url)).toEqual({ bucket: 'photos', key: null });
  });

  it.each(['photos/a', 's3://', 's3:///a'])('refuses %p', (url) => {
    expect(() => parseS3Url(url)).toThrow('INVALID_ARGUMENT');
  });
});

describe('output', () => {
  it('aligns text to the left and numbers to the right', () => {
    expect(
      renderTable(
        ['NAME', 'N'],
        [
          ['a', 7],
          ['long-name', 12],
        ],
      ),
    ).toEqual(['NAME       N', 'a           7', 'long-name  12']);
  });

  it.each([
    [0, '0 B'],
    [1023, '1023 B'],
    [1536, '1.5 KiB'],
    [270_553_174_016, '252.0 GiB'],
  ])('%d bytes are %s', (bytes, text) => {
    expect(renderBytes(bytes)).toBe(text);
  });
});
