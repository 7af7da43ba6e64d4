import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { HistoryFile, SeenHistory } from '@azimuth/cluster-client';
import { seededRandom, QUARANTINE_FOLDER, silentLogger, systemFiles } from '@azimuth/common';
import { TERMS_PER_RECOVERY } from '@azimuth/records';
import type { History } from '@azimuth/records';
import { systemHost } from '@azimuth/runtime';
import { Disk, openDiskIdentity } from '@azimuth/storage-node';

import { requireKeys } from '../src/cluster-secret';
import { declareLost } from '../src/declare-lost';
import { membershipStep } from '../src/joining/membership-step';
import { requireNoMissedRecovery } from '../src/joining/missed-recovery';
import { quarantine, writeReplicaOwner } from '../src/joining/replica-directory';
import { planRecovery } from '../src/recovery/recover-metadata';
import { nextRecovery, requireSurvivor } from '../src/recovery/recovery-step';
import { checkRestore, restoreMetadata } from '../src/recovery/restore-metadata';
import { parseServerConfig } from '../src/server-config';
import { freshState, writeState } from '../src/server-state';
import { startState, touch, useDataDirectory } from './data-directory';

const CLUSTER = { clusterId: 'c'.repeat(32), region: 'r', indexGroups: 1 };
const FUTURE_MS = 4e12;
const data = useDataDirectory();
const sources = () => ({ flags: { data: data(), clusterSecret: 's'.repeat(32) } });
const historyOf = (epoch: number, index: number, timeMs = 0): History => {
  const term = epoch * TERMS_PER_RECOVERY + 1;
  return { epochs: [{ term, index: 1, id: 'e', startedMs: 0 }], index, timeMs };
};

function makeServer() {
  const config = parseServerConfig(sources(), systemHost);
  const { rootKey } = requireKeys(systemFiles, config);
  const cluster = {
    ...CLUSTER,
    metadataPeers: [{ nodeId: 'b', zone: 'b', host: '127.0.0.1', port: 2 }],
  };
  const state = { ...freshState(config, null, rootKey, seededRandom(1)), cluster };
  writeState(systemFiles, data(), state);
  return {
    config,
    state,
    start: () => startState(config, rootKey, seededRandom(1)),
  };
}

it('a recovery needs a replica, and a restore a backup of the same cluster', async () => {
  await expect(planRecovery(sources(), systemHost)).rejects.toThrow('no server has a cluster');
  makeServer();
  await expect(planRecovery(sources(), systemHost)).rejects.toThrow('has no replica');
  const other = { ...CLUSTER, clusterId: 'd'.repeat(32) };
  await expect(
    checkRestore(sources(), systemHost, { cluster: other, servers: [] }),
  ).rejects.toThrow('belongs to');
});

it('a restore refuses a disk that is not mounted, and says when it would quarantine a replica', async () => {
  makeServer();
  const source = { cluster: CLUSTER, servers: [] };
  const withDisk = { flags: { ...sources().flags, disks: [join(data(), 'mount')] } };
  await expect(checkRestore(withDisk, systemHost, source)).rejects.toThrow('has no storage disk');
  touch(data(), 'metadata', 'log', 'wal-1');
  expect(await checkRestore(sources(), systemHost, source)).toMatchObject({
    hasReplica: true,
    disks: [],
  });
});

describe('a restore with the disk of the server x in zone b', () => {
  const source = { cluster: CLUSTER, servers: [] };
  async function withDisk(flags = {}) {
    const path = join(data(), 'mount');
    mkdirSync(path);
    const owner = { clusterId: CLUSTER.clusterId, nodeId: 'x', zone: 'b' };
    await openDiskIdentity(new Disk(systemFiles, path), owner, seededRandom(1));
    return { flags: { ...sources().flags, disks: [path], ...flags } };
  }

  it('refuses another zone', async () => {
    await expect(checkRestore(await withDisk({ zone: 'q' }), systemHost, source)).rejects.toThrow(
      '--zone b',
    );
  });

  it('works once a name that an earlier restore has made up is declared lost', async () => {
    makeServer();
    const settings = await withDisk();
    await expect(checkRestore(settings, systemHost, source)).rejects.toThrow('declare-lost');
    await declareLost(sources(), systemHost, data());
    expect(await checkRestore(settings, systemHost, source)).toMatchObject({
      name: 'x',
      zone: 'b',
      disks: settings.flags.disks,
    });
  });
});

it('a replica that was quarantined only in part ends up in one folder, and the next in another', () => {
  const directory = join(data(), 'metadata');
  touch(directory, 'log', 'wal-1');
  const folder = quarantine(systemFiles, directory, 1)!;
  touch(directory, 'values', 'index-0');
  expect(quarantine(systemFiles, directory, 2)).toBe(folder);
  touch(directory, 'values', 'index-0');
  expect(quarantine(systemFiles, directory, 3)).not.toBe(folder);
});

it('a recovery refuses while the port of a metadata node is open but unresponsive', async () => {
  const frozen = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  await once(frozen, 'listening');
  const { config, state } = makeServer();
  const other = { host: '127.0.0.1', port: (frozen.address() as AddressInfo).port - 1 };
  await expect(requireSurvivor({ ...config, join: [other] }, state, systemHost)).rejects.toThrow(
    'frozen',
  );
  frozen.close();
});

it('a restore quarantines the replica, and the server does not start when it ends half way', async () => {
  const { start } = makeServer();
  touch(data(), 'metadata', 'log', 'wal-1');
  const fill = () => Promise.reject(new Error('killed'));
  const source = { cluster: CLUSTER, servers: [], name: 'b', takenMs: 1, fill };
  await expect(restoreMetadata(sources(), systemHost, source)).rejects.toThrow('killed');

  const parent = join(data(), 'metadata', QUARANTINE_FOLDER);
  expect(existsSync(join(parent, readdirSync(parent)[0]!, 'log', 'wal-1'))).toBe(true);
  expect(start).toThrow('was interrupted');
});

it.each([
  ['its replica', [4, 0, 0]],
  ['its directories', [0, 4, 0]],
  ['another server', [0, 0, 4]],
])(
  'epoch and time go beyond what %s has seen',
  async (_, [ofReplica = 0, ofFiles = 0, ofOthers = 0]) => {
    const options = { ...CLUSTER, ...systemHost, logger: silentLogger };
    await new HistoryFile(data(), options).flush(historyOf(ofFiles, 90, FUTURE_MS));
    const responses = { asked: [], metadataNodes: [], recoveryEpoch: ofOthers };
    const end = {
      group: 'root',
      directory: '',
      index: 7,
      timeMs: 5,
      recoveryEpoch: ofReplica,
      isDamaged: false,
    };
    expect(
      nextRecovery({ ...makeServer(), host: systemHost, responses }, [end], null),
    ).toMatchObject({
      epoch: 5,
      recoveredMs: FUTURE_MS,
      points: [{ index: 7, timeMs: 5 }],
      lost: { index: 90, timeMs: FUTURE_MS },
    });
  },
);

it('the epoch goes beyond one that only the operator knows of', async () => {
  const { config, state } = makeServer();
  const end = {
    group: 'root',
    directory: '',
    index: 7,
    timeMs: 5,
    recoveryEpoch: 0,
    isDamaged: false,
  };
  expect(nextRecovery(await requireSurvivor(config, state, systemHost, 4), [end], null).epoch).toBe(
    5,
  );
});

it.each([
  [
    'keeps it against an earlier recovery in the same epoch',
    200,
    { epoch: 2, recoveredMs: 100 },
    true,
  ],
  [
    'keeps it against an earlier recovery in a higher epoch',
    200,
    { epoch: 3, recoveredMs: 100 },
    true,
  ],
  ['gives it up to a later recovery', 200, { epoch: 3, recoveredMs: 300 }, false],
  [
    'gives up a rolled-back replica from the same recovery',
    200,
    { epoch: 2, recoveredMs: 200 },
    false,
  ],
  ['gives up a replica that only joined', undefined, { epoch: 3, recoveredMs: 100 }, false],
])('a server with a recovered replica %s', async (_, recoveredMs, theirs, isKept) => {
  touch(data(), 'metadata', 'log', 'wal-1');
  writeReplicaOwner(systemFiles, data(), {
    clusterId: 'c',
    metadataId: 'a',
    recoveryEpoch: 2,
    recoveredMs,
  });
  const nodes = { waitsFor: null };
  const context = { ...systemHost, config: { data: data() }, nodes, logger: silentLogger };
  const others = { queryRoot: () => Promise.resolve(JSON.stringify(theirs)) };
  const check = requireNoMissedRecovery(context as never, others as never);
  expect(await check.then(() => false).catch(() => true)).toBe(isKept);
  expect(String(nodes.waitsFor)).toContain(isKept ? `--above-epoch ${theirs.epoch}` : 'null');
});

it('a process turns to a recovered history at any index, and never back', () => {
  const seen = new SeenHistory();
  seen.onRecovery = jest.fn();
  for (const history of [historyOf(1, 90), historyOf(2, 7), historyOf(1, 99)])
    seen.advance(history);
  expect([seen.current, seen.superseded]).toEqual([historyOf(2, 7), historyOf(1, 90)]);
  expect(seen.onRecovery).toHaveBeenCalledTimes(1);
});

it('a process keeps the time that it has seen when a newer history names none', () => {
  const seen = new SeenHistory();
  for (const history of [historyOf(1, 80, 5), { ...historyOf(1, 90), timeMs: undefined }])
    seen.advance(history);
  expect(seen.current).toEqual(historyOf(1, 90, 5));
});

it('a server gives up a replica from before a recovery, and is not retired', () => {
  const self = { nodeId: 'b-000000', zone: 'b', host: 'h', port: 1 };
  const step = membershipStep([], self, { hasLog: true, isSuperseded: true, mayJoin: true });
  expect(step).toEqual({ kind: 'give-up', membership: 'none' });
});
