import { existsSync, readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

import { listenOn, portOf, QUARANTINE_FOLDER, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { declareLost } from '../src/declare-lost';
import { claimDirectory, hasLog, readReplicaOwner } from '../src/joining/replica-directory';
import { PORT_OFFSETS } from '../src/server-config';
import { LOST_MARK, readState, writeState } from '../src/server-state';
import type { ServerState } from '../src/server-state';
import { touch, useDataDirectory } from './data-directory';

const HOST = '127.0.0.1';
const OWNER = { clusterId: 'c'.repeat(32), metadataId: 'a1-000000', recoveryEpoch: 0 };
const data = useDataDirectory();
const lose = (what: string) => declareLost({ flags: { data: data() } }, systemHost, what);
const quarantinedNames = (): string[] => {
  const parent = join(data(), 'metadata', QUARANTINE_FOLDER);
  return readdirSync(parent).flatMap((folder) => readdirSync(join(parent, folder)));
};

/** A stopped server with a replica and a disk, in a cluster of this many voters. */
function makeServer(voters: number, changes: Partial<ServerState> = {}): void {
  const metadataPeers = Array.from({ length: voters }, (_, port) => {
    return { nodeId: `a${port + 1}-000000`, zone: 'a', host: HOST, port };
  });
  writeState(systemFiles, data(), {
    name: 'a1',
    zone: 'a',
    metadataId: OWNER.metadataId,
    membership: 'voter',
    hasReplica: true,
    disks: [{ path: join(data(), 'disk'), diskId: 'd1' }],
    address: null,
    cluster: { clusterId: OWNER.clusterId, region: 'r', indexGroups: 1, metadataPeers },
    rootKeyHash: '',
    ...changes,
  });
  claimDirectory(systemFiles, data(), OWNER, 0);
  touch(data(), 'metadata', 'log', 'wal-1');
}

describe('declaring something lost', () => {
  it('is refused while the server runs', async () => {
    const admin = createServer();
    await listenOn(admin, { host: HOST, port: 0 });
    makeServer(3, { address: { host: HOST, port: portOf(admin) - PORT_OFFSETS.admin } });
    await expect(lose('history').finally(() => admin.close())).rejects.toThrow('is running');
  });

  it('is refused for a directory that the server does not know', async () => {
    await expect(lose('history')).rejects.toThrow('no server has a cluster');
    makeServer(3);
    await expect(lose(join(data(), 'typo'))).rejects.toThrow('is no directory of this server');
  });

  it('lets the server start without a disk', async () => {
    makeServer(1);
    await lose(join(data(), 'disk'));
    expect(readState(systemFiles, data())).toMatchObject({ disks: [], hasReplica: true });
  });

  it.each([
    [
      'quarantines what a server has left in its mount point',
      ['fenced', 'history'],
      [QUARANTINE_FOLDER],
    ],
    ['leaves a damaged disk as it is', ['disk.json', 'history'], ['disk.json', 'history']],
  ])('for a disk, %s', async (_, names, left) => {
    makeServer(1);
    for (const name of names) touch(data(), 'disk', name);
    await lose(join(data(), 'disk'));
    expect(readdirSync(join(data(), 'disk'))).toEqual(left);
  });

  it.each([1, 2])('keeps the metadata that the quorum of %i voters needs', async (voters) => {
    makeServer(voters);
    await expect(lose(join(data(), 'metadata'))).rejects.toThrow('no quorum');
    expect(readReplicaOwner(systemFiles, data())).toEqual(OWNER);
  });

  it('quarantines the metadata, and never uses its id again', async () => {
    makeServer(3);
    await lose(join(data(), 'metadata'));
    expect([hasLog(systemFiles, data()), quarantinedNames()]).toEqual([
      false,
      ['log', 'owner.json'],
    ]);
    expect(readState(systemFiles, data())).toMatchObject({ membership: 'none', hasReplica: false });
    expect(readState(systemFiles, data())?.metadataId).not.toBe(OWNER.metadataId);
  });

  it('forgets the history in every directory, and what followed from it', async () => {
    makeServer(1, { secondCluster: 'another cluster called', hasOldDisks: true });
    const files = ['', 'metadata', 'disk'].map((name) => join(data(), name, 'history'));
    for (const file of files) touch(file);
    await lose('history');
    expect(files.filter((file) => existsSync(file))).toEqual([]);
    expect(Object.keys(readState(systemFiles, data()) ?? {}).join()).not.toMatch(
      /secondCluster|hasOldDisks/,
    );
  });

  it('makes a new server of the data directory, and deletes nothing', async () => {
    makeServer(3);
    await lose(data());
    expect(readState(systemFiles, data())).toMatchObject({
      cluster: null,
      disks: [],
      hasReplica: false,
    });
    expect(quarantinedNames()).toContain('log');
    expect(readdirSync(data()).join()).toMatch(/server-\d+\.json/);
  });

  it('marks an empty data directory, so that it does not look like a missing mount', async () => {
    await lose(data());
    expect(readdirSync(data())).toEqual([LOST_MARK]);
  });
});

describe('the directory of a replica', () => {
  it('gives a new replica no values that an interrupted removal has left', () => {
    touch(data(), 'metadata', 'values', '1');
    claimDirectory(systemFiles, data(), OWNER, 0);
    expect(quarantinedNames()).toEqual(['values']);
  });

  it('is refused with a log but without an owner', () => {
    touch(data(), 'metadata', 'log', 'wal-1');
    expect(() => readReplicaOwner(systemFiles, data())).toThrow('owner.json');
  });
});
