import { cp, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { seededRandom, silentLogger, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { VirtualClock } from '@azimuth/testkit';

import { DiskSupervisor } from '../src/disk-supervisor';
import { Disk } from '../src/disk/disk';
import { isMounted, requireMounted } from '../src/disk/disk-identity';
import { openDisk } from '../src/open-disk';
import type { DiskParts } from '../src/open-disk';
import { storageConfigSchema } from '../src/storage-config';
import { createStorageMetrics } from '../src/storage-metrics';
import { OWNER } from './store-fixture';

let root: string;
beforeEach(async () => (root = await mkdtemp(join(tmpdir(), 'azimuth-mount-'))));
afterEach(() => rm(root, { recursive: true }));

function keep(path: string, seed: number) {
  const clock = new VirtualClock();
  let isServed = false;
  const metadataPeers = [{ nodeId: 'm', zone: OWNER.zone, host: '127.0.0.1', port: 1 }];
  const address = { host: '127.0.0.1', rpcPort: 0, bulkPort: 0, adminPort: 0, metadataPeers };
  const parts: DiskParts = {
    ...systemHost,
    settings: storageConfigSchema.parse({
      ...OWNER,
      ...address,
      diskPaths: [path],
      lowSpaceBytes: 0,
    }),
    metrics: createStorageMetrics(new Map()),
    serve: () => {
      isServed = true;
      return () => void (isServed = false);
    },
    clock,
    random: seededRandom(seed),
    logger: silentLogger,
    faults: null,
  };
  const supervisor = new DiskSupervisor({
    ...parts,
    path,
    open: (opening) => openDisk(path, parts, opening),
  });
  // The virtual clock outruns the real disk, which may therefore briefly count as hung.
  const until = async (state: 'online' | 'down'): Promise<void> => {
    while (supervisor.report()?.statistics.state !== state || isServed !== (state === 'online')) {
      await clock.runUntil(clock.monotonicMs() + 100);
      await setImmediate();
    }
  };
  return { keeper: supervisor, until };
}

it.each<[string, (path: string) => Promise<void>]>([
  ['an empty mount point', (path) => mkdir(path)],
  ['no directory', () => Promise.resolve()],
])('takes a disk down while its path has %s, and opens it anew afterwards', async (_, replace) => {
  const [path, away] = [join(root, 'disk'), join(root, 'away')];
  const { keeper: supervisor, until } = keep(path, 1);
  await until('online');
  const before = supervisor.report();
  await rename(path, away);
  await replace(path);
  await until('down');
  await rm(path, { recursive: true, force: true });
  await rename(away, path);
  await until('online');
  expect(supervisor.report()?.diskId).toBe(before?.diskId);
  expect(supervisor.report()?.openingId).not.toBe(before?.openingId);
  await supervisor.close();
});

it.each([
  ['disk.json', true],
  ['another file', false],
])('a directory with only a corrupt %s counts as mounted: %s', async (name, expected) => {
  await writeFile(join(root, name), 'rot');
  expect(await isMounted(new Disk(systemFiles, root), 'ours')).toBe(expected);
});

it('allows no new directory while an I/O error hides whether the disk is mounted', async () => {
  await mkdir(join(root, 'disk.json'));
  await expect(requireMounted(new Disk(systemFiles, root), 'ours')).rejects.toThrow('EISDIR');
});

it('writes no last checkpoint onto another disk that has taken the path', async () => {
  const [path, other] = [join(root, 'disk'), join(root, 'other')];
  const [ours, theirs] = [keep(path, 1), keep(other, 2)];
  await Promise.all([ours.keeper.firstAttempt, theirs.keeper.firstAttempt]);
  await theirs.keeper.close();
  await rename(path, join(root, 'away'));
  await cp(other, path, { recursive: true });
  await ours.keeper.close();
  expect(await readdir(join(path, 'index'))).toEqual(await readdir(join(other, 'index')));
});
