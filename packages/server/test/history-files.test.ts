import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { HistoryFile, LocalNodes } from '@azimuth/cluster-client';
import { silentLogger, systemFiles } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { HistoryFiles } from '../src/joining/history-files';
import type { ServerContext } from '../src/server-context';

const options = {
  files: systemFiles,
  clusterId: 'ours',
  clock: new VirtualClock(),
  logger: silentLogger,
};
const at = (index: number) => ({ epochs: [], index });
let data: string;

beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'azimuth-history-'));
  writeFileSync(join(data, 'server.json'), '');
  for (const disk of ['d1', 'd2']) {
    mkdirSync(join(data, disk));
    writeFileSync(join(data, disk, 'disk.json'), '');
  }
});

afterEach(() => rmSync(data, { recursive: true }));

async function start(servers = 1) {
  const disks = ['d1', 'd2'].map((diskId) => ({ diskId, path: join(data, diskId) }));
  const [error, change] = [jest.fn(), jest.fn()];
  const cluster = { clusterId: 'ours', metadataPeers: Array<object>(servers).fill({}) };
  const context = {
    ...options,
    config: { data },
    state: { current: { disks, hasReplica: true }, cluster, change },
    nodes: { local: new LocalNodes() },
    logger: { error, warn: () => undefined },
  } as unknown as ServerContext;
  const paths = disks.map(({ path }) => path);
  const files = new HistoryFiles(context, paths);
  await files.load();
  files.detectRolledBackDisks();
  return {
    files,
    seen: context.nodes.local.seen,
    isLogged: error.mock.calls.length > 0,
    isKept: change.mock.calls.length > 0,
  };
}

it.each([
  ['no directory', [], 1, false, false],
  ['only the data directory, as after a crash', ['.'], 1, false, false],
  ['one of two disks', ['d2'], 1, true, false],
  ['all disks of the only server', ['d1', 'd2'], 1, true, true],
  ['all disks of one of three servers', ['d1', 'd2'], 3, true, false],
])('knows what to say when %s went back', async (_, restored, servers, isLogged, isKept) => {
  const { files } = await start();
  await files.replace(at(5));
  for (const name of restored) cpSync(join(data, name, 'history'), join(data, name, 'copy'));
  await files.replace(at(6));
  for (const name of restored) cpSync(join(data, name, 'copy'), join(data, name, 'history'));
  expect(await start(servers)).toMatchObject({ isLogged, isKept });
});

it.each([
  ['a new mark at once', 6, 7],
  ['no progress after a mark that it has', 5, 5],
  ['no progress before the mark', 8, 5],
])('records %s', async (_, markIndex, recorded) => {
  const file = new HistoryFile(data, options);
  await file.flush(at(5));
  file.update(at(7), markIndex);
  // Waits for a running write, and writes nothing itself.
  await file.flush(at(0));
  expect(file.read().index).toBe(recorded);
});

it('writes nothing into the mount point of a disk that has gone, nor takes the disk for old', async () => {
  const { files } = await start();
  await files.replace(at(5));
  renameSync(join(data, 'd2'), join(data, 'away'));
  mkdirSync(join(data, 'd2'));
  await files.replace(at(6));
  expect(readdirSync(join(data, 'd2'))).toEqual([]);
  renameSync(join(data, 'away'), join(data, 'd2'));
  expect(await start()).toMatchObject({ isLogged: false });
});

it('learns the history of a disk that responds late, and does not take it for an old one', async () => {
  await (await start()).files.replace(at(5));
  await new HistoryFile(join(data, 'd2'), options).flush(at(9));
  renameSync(join(data, 'd2'), join(data, 'away'));
  const { files, seen, isLogged } = await start();
  expect([seen.current.index, isLogged]).toEqual([5, false]);
  renameSync(join(data, 'away'), join(data, 'd2'));
  await files.replace(at(6));
  await files.load();
  expect(seen.current.index).toBe(9);
});
