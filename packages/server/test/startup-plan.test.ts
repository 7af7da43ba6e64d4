import { seededRandom } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { parseServerConfig } from '../src/server-config';
import { freshState } from '../src/server-state';
import { planStartup } from '../src/startup-plan';
import type { FoundDirectories } from '../src/startup-plan';

type Found = Partial<FoundDirectories>;

const config = parseServerConfig(
  { flags: { data: '/data', name: 'me', zone: 'a', join: ['other:9000'] } },
  systemHost,
);
const fresh = freshState(config, null, Buffer.alloc(32), seededRandom(1));
const cluster = { clusterId: 'ours', region: 'r', indexGroups: 1, metadataPeers: [] };
const disk = { path: '/m1', diskId: 'd1', clusterId: 'ours', zone: 'a', nodeId: 'me' };
const state = { ...fresh, cluster, hasReplica: true, disks: [disk] };
const replica = { clusterId: 'ours', metadataId: state.metadataId, recoveryEpoch: 0 };
const none = { found: [], unread: new Map() };
const own = { ...none, found: [disk] };
const foreign = { ...none, found: [{ ...disk, nodeId: 'you' }] };
const failing = { ...none, unread: new Map([['/m1', new Error('EIO')]]) };

describe('a server without a cluster', () => {
  const plan = (found: Found) =>
    planStartup(config, {
      state: null,
      isDeclaredLost: false,
      replica: 'none',
      disks: none,
      ...found,
    });

  it.each<[string, Found]>([
    ['empty directories', {}],
    ['its disk, once the data directory is declared lost', { disks: own, isDeclaredLost: true }],
    ['its disk, after an interrupted join', { disks: own, state: fresh }],
  ])('initializes with %s', (_, found) => {
    expect(plan(found)).toEqual({ kind: 'initialize', state: found.state ?? null });
  });

  it.each<[string, Found, string]>([
    ['a used disk', { disks: own }, 'has no server.json, but /m1'],
    ['an unreadable disk', { disks: failing, isDeclaredLost: true }, 'cannot read the disk'],
    ['a foreign disk', { disks: foreign, isDeclaredLost: true }, 'belongs to the server you'],
    ['a replica', { replica, isDeclaredLost: true }, 'has metadata'],
    ['an unidentified replica', { replica: 'unidentified', state: fresh }, 'has metadata'],
  ])('refuses %s', (_, found, reason) => {
    expect(() => plan(found)).toThrow(reason);
  });
});

describe('a member of a cluster', () => {
  const plan = (found: Found) =>
    planStartup(config, { state, isDeclaredLost: false, replica, disks: own, ...found });
  const earlier = { metadataId: 'me-000000' };
  const recovering = { ...state, isRecovering: true };

  it.each<[string, Found, object]>([
    ['all its directories', {}, {}],
    ['a leftover declared-lost marker', { isDeclaredLost: true }, {}],
    ['an unreadable disk', { disks: failing }, {}],
    ['no replica, if it had none', { state: { ...state, hasReplica: false }, replica: 'none' }, {}],
    [
      'an earlier replica',
      { replica: { ...replica, ...earlier } },
      { ...earlier, membership: 'voter' },
    ],
  ])('resumes with %s', (_, found, change) => {
    expect(plan(found)).toEqual({ kind: 'resume', state: found.state ?? state, change });
  });

  it.each<[string, Found, string]>([
    ['a second cluster', { state: { ...state, secondCluster: 'why' } }, 'second cluster: why'],
    ['half a recovery', { state: recovering }, 'was interrupted'],
    ['half a restore', { state: recovering, replica: 'unidentified' }, 'was interrupted'],
    ['another zone', { state: { ...state, zone: 'b' } }, 'has the zone b, not a'],
    ['another name', { state: { ...state, name: 'you' } }, 'has the name you, not me'],
    ['a missing replica', { replica: 'none' }, 'Raft log in /data/metadata is missing'],
    ['an unidentified replica', { replica: 'unidentified' }, 'owner.json is missing or corrupt'],
    ['a foreign replica', { replica: { ...replica, clusterId: 'other' } }, 'of the cluster other'],
    ['a missing disk', { disks: none }, 'd1 is missing'],
    ['a foreign disk', { disks: foreign }, 'belongs to the server you'],
  ])('refuses %s', (_, found, reason) => {
    expect(() => plan(found)).toThrow(reason);
  });
});
