import type { ClusterMapDelta } from '@azimuth/records';

import { requiredDisks, requireOwnDisks, withUnmounted } from '../src/server-disks';
import type { FoundDisk } from '../src/server-disks';

const cluster = { clusterId: 'ours', region: 'r', indexGroups: 1, metadataPeers: [] };
const disks = ['1', '2'].map((n) => ({ path: `/m${n}`, diskId: `d${n}` }));

function check(...found: Partial<FoundDisk>[]): void {
  const own = { clusterId: 'ours', zone: 'a', nodeId: 'me', path: '/m1', diskId: 'd1' };
  const all = found.map((disk) => ({ ...own, ...disk }));
  requireOwnDisks({ data: '/data', join: [] }, { name: 'me', cluster, disks }, all);
}

it('accepts its disks in any order, and a new one', () => {
  expect(() => check({ diskId: 'd2' }, { path: '/m2' }, { diskId: 'd3' })).not.toThrow();
});

it.each([
  ['a missing mount', [], 'd2 is missing from /m2'],
  ['another disk in its place', [{ path: '/m2', diskId: 'd3' }], 'd2 is missing from /m2'],
  ['the disk of another server', [{ path: '/m2', nodeId: 'you' }], '/m2 belongs to the server you'],
  ['the disk of another cluster', [{ path: '/m2', clusterId: 'other' }], 'of the cluster other'],
])('refuses %s', (_, others, reason) => {
  expect(() => check({}, ...others)).toThrow(reason);
});

it('starts with a disk that cannot be read, but not with another that is missing', () => {
  const [config, kept] = [
    { data: '/data', join: [] },
    { name: 'me', cluster, disks },
  ];
  const unread = (...paths: string[]) => new Map(paths.map((path) => [path, new Error('EIO')]));
  expect(() => requireOwnDisks(config, kept, [], unread('/m1', '/m2'))).not.toThrow();
  expect(() => requireOwnDisks(config, kept, [], unread('/m1'))).toThrow('d2 is missing');
});

describe('an empty mount point', () => {
  /** Returns the paths that are down, and so are not formatted. */
  function start(paths: string, d1At: string | null, servers = 1): string {
    const peer = { nodeId: 'n', zone: 'a', host: 'h', port: 1 };
    const metadataPeers = Array.from({ length: servers }, () => peer);
    const kept = { name: 'me', cluster: { ...cluster, metadataPeers }, disks };
    const d1 = { clusterId: 'ours', zone: 'a', nodeId: 'me', diskId: 'd1' };
    const found = d1At === null ? [] : [{ ...d1, path: d1At }];
    const { unread } = withUnmounted({ found, unread: new Map() }, paths.split(','), kept);
    requireOwnDisks({ data: '/data', join: [] }, kept, found, unread);
    return [...unread.keys()].join();
  }

  it.each([
    ['beside a new disk', '/m1,/m2,/new', '/m1', '/m2'],
    ['after the disks have swapped paths', '/m1,/m2,/new', '/m2', '/m1,/new'],
    ['under a new name', '/n1,/n2', '/n1', '/n2'],
  ])('is down %s', (_, paths, d1At, down) => {
    expect(start(paths, d1At)).toBe(down);
  });

  it('stops a server only when it has neither a disk nor a peer', () => {
    expect(start('/m1,/m2', null, 3)).toBe('/m1,/m2');
    expect(() => start('/m1,/m2', null)).toThrow('d1 is missing');
  });

  it('must stay in the list until its disk is declared lost', () => {
    expect(() => start('/m1', '/m1')).toThrow('declare-lost /m2');
  });
});

const delta = { removedGroups: [], removedIntents: [], removedDisks: [] };
const removedIntents = ['disk/d2'];
const intents = (kind: string): object[] => [{ scope: 'disk', name: 'd2', kind }];

it.each([
  ['a drain begins', 2, { ...delta, intents: intents('drain') }, 1],
  ['something else changes', 1, delta, 1],
  ['the drain is cancelled', 1, { ...delta, removedIntents }, 2],
  ['the drain becomes maintenance', 1, { ...delta, intents: intents('maintenance') }, 2],
  ['the disk is removed', 1, { ...delta, removedIntents, removedDisks: ['d2'] }, 1],
  ['a full map has the disk in service', 1, { disks }, 2],
  ['a full map lacks the drained disk', 1, { disks: [] }, 1],
  ['a full map lacks the new disks', 2, { disks: [] }, 2],
])('knows which disks it needs when %s', (_, before, map, after) => {
  const change = { intents: [], ...map } as unknown as ClusterMapDelta;
  const required = requiredDisks(disks, disks.slice(0, before), change);
  expect(required).toEqual(disks.slice(0, after));
});
