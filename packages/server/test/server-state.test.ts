import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles, systemRandom } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { freePort } from '@azimuth/testkit';

import { declareLost } from '../src/declare-lost';
import { claimDirectory } from '../src/joining/replica-directory';
import { parseServerConfig } from '../src/server-config';
import { readState } from '../src/server-state';
import type { ServerState, StateFile } from '../src/server-state';
import { startState } from './data-directory';

const ROOT_KEY = Buffer.alloc(32, 1);
let data: string;

beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'azimuth-state-'));
});
afterEach(() => rmSync(data, { recursive: true }));

function open(flags: object = {}, rootKey = ROOT_KEY): StateFile {
  return startState(
    parseServerConfig({ flags: { data, ...flags } }, systemHost),
    rootKey,
    systemRandom,
  );
}

function voterOf(voters: number): ServerState {
  const state = open({ zone: 'b' });
  const metadataPeers = Array.from({ length: voters }, (_, n) => ({
    nodeId: `n${n}`,
    zone: 'b',
    host: 'h',
    port: n,
  }));
  state.change({
    membership: 'voter',
    hasReplica: true,
    cluster: { clusterId: 'f'.repeat(32), region: 'r', indexGroups: 1, metadataPeers },
  });
  claimDirectory(
    systemFiles,
    data,
    { clusterId: 'f'.repeat(32), metadataId: state.current.metadataId, recoveryEpoch: 0 },
    0,
  );
  mkdirSync(join(data, 'metadata', 'log', 'segment'), { recursive: true });
  return state.current;
}

it('keeps its identity at another address', () => {
  expect(voterOf(1)).toEqual(open({ host: 'elsewhere' }).current);
});

it.each([
  [{ zone: 'c' }, ROOT_KEY, 'has the zone b, not c'],
  [{ name: 'other' }, ROOT_KEY, 'not other'],
  [{}, Buffer.alloc(32), 'the cluster secret or the root key has changed'],
])('refuses a startup with %j and changes nothing', (flags, rootKey, reason) => {
  const before = voterOf(1);
  expect(() => open(flags, rootKey)).toThrow(reason);
  expect(readState(systemFiles, data)).toEqual(before);
});

it.each([
  ['metadata', 'the Raft log'],
  ['server.json', 'no server.json'],
])('never begins anew beside old shards when %s is gone', (name, reason) => {
  voterOf(1);
  rmSync(join(data, name), { recursive: true });
  expect(() => open()).toThrow(reason);
});

it('refuses an empty metadata directory, and is itself again when the mount is back', () => {
  const before = voterOf(3);
  renameSync(join(data, 'metadata'), join(data, 'unmounted'));
  expect(() => open()).toThrow(
    expect.objectContaining({
      detail: expect.objectContaining({
        hint: expect.stringContaining(`declare-lost ${join(data, 'metadata')}`) as unknown,
      }) as unknown,
    }) as Error,
  );
  renameSync(join(data, 'unmounted'), join(data, 'metadata'));
  expect(open().current).toEqual(before);
});

it('takes a new id for metadata that is declared lost, and the old one if it returns', async () => {
  const { metadataId } = voterOf(3);
  const directory = join(data, 'metadata');
  await declareLost({ flags: { data } }, systemHost, directory);
  expect(open().current.membership).toBe('none');
  expect(open().current.metadataId).not.toBe(metadataId);

  const [folder = ''] = readdirSync(join(directory, 'set-aside'));
  cpSync(join(directory, 'set-aside', folder), directory, { recursive: true });
  expect(open().current).toMatchObject({ metadataId, membership: 'voter' });
});

it.each(['history', 'DIR'])('stays a second cluster until %s is declared lost', async (lost) => {
  voterOf(1);
  open().change({ secondCluster: 'another one calls' });
  expect(() => open()).toThrow('has bootstrapped a second cluster: another one calls');
  await declareLost({ flags: { data } }, systemHost, lost === 'DIR' ? data : lost);
  expect(open().current.cluster === null).toBe(lost === 'DIR');
  expect(readState(systemFiles, data)?.secondCluster).toBeUndefined();
});

it('does not declare metadata lost that no quorum can replace', async () => {
  const before = voterOf(2);
  await expect(
    declareLost({ flags: { data } }, systemHost, join(data, 'metadata')),
  ).rejects.toThrow('quorum');
  expect(open().current).toEqual(before);
});

it.each([{ clusterId: 'e'.repeat(32) }, { metadataId: 'other-000000' }])(
  'refuses the metadata of %j',
  (other) => {
    const { metadataId } = voterOf(3);
    claimDirectory(
      systemFiles,
      data,
      { clusterId: 'f'.repeat(32), metadataId, recoveryEpoch: 0, ...other },
      0,
    );
    expect(() => open()).toThrow('belongs to the server');
  },
);

it.each([
  ['its syntax', '{', 'z'],
  ['a field', 'voter', 'vnter'],
  ['only its checksum', '"indexGroups": 1', '"indexGroups": 3'],
  ['its format', '"format": 2', '"format": 3'],
])(
  'can be declared lost when a flipped bit in server.json breaks %s',
  async (_, intact, flipped) => {
    voterOf(3);
    const file = join(data, 'server.json');
    writeFileSync(file, readFileSync(file, 'utf8').replace(intact, flipped));
    expect(() => open()).toThrow(/is corrupt.*declare-lost/);
    await declareLost(
      { flags: { data, host: '127.0.0.1', port: await freePort() } },
      systemHost,
      data,
    );
    expect(open().current.cluster).toBeNull();
    expect(readdirSync(join(data, 'metadata', 'set-aside'))).toHaveLength(1);
  },
);

it('refuses a replica whose recovery epoch has a flipped bit', () => {
  voterOf(3);
  const file = join(data, 'metadata', 'owner.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace('Epoch":0', 'Epoch":1'));
  expect(() => open()).toThrow('owner.json is missing or corrupt');
});

it('opens the records of release 1.0 without a write, and adds a checksum with a change', () => {
  const before = voterOf(3);
  const file = join(data, 'server.json');
  for (const path of [file, join(data, 'metadata', 'owner.json')])
    writeFileSync(path, readFileSync(path, 'utf8').replace(/,\s*"checksum": ?"\w+"/, ''));
  expect(open().current).toEqual(before);
  expect(readFileSync(file, 'utf8')).not.toContain('checksum');
  open().change({ applyVersion: 1 });
  expect(readFileSync(file, 'utf8')).toContain('checksum');
});
