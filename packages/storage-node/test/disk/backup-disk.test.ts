import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';

import { BackupDisk } from '../../src/backups/backup-disk';

let path: string;
beforeEach(() => (path = mkdtempSync(join(tmpdir(), 'azimuth-backup-disk-'))));
afterEach(() => rmSync(path, { recursive: true }));

const open = (freeBytes: number) =>
  new BackupDisk(systemFiles, 'd', path, () =>
    Promise.resolve({ capacityBytes: 1_000, freeBytes }),
  );
const write = (disk: BackupDisk, n: number, sizeBytes: number) =>
  disk.write(`chunk-cccccccc-${n}`, Buffer.alloc(sizeBytes));

it('backups take a fifth of a disk at most, also with parallel writes and after a restart', async () => {
  const disk = open(1_000);
  const results = await Promise.allSettled([1, 2, 3].map((n) => write(disk, n, 90)));
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected']);
  const again = open(1_000);
  await expect(write(again, 3, 90)).rejects.toThrow('DISK_FULL');
  await again.remove('chunk-cccccccc-1');
  expect(await again.space()).toMatchObject({ usedBytes: 90, roomBytes: 110 });
});

it('backups leave the last 5% to the shards', async () => {
  await expect(write(open(60), 1, 11)).rejects.toThrow('DISK_FULL');
  expect(await open(60).space()).toMatchObject({ roomBytes: 10, isNearlyFull: false });
  expect(await open(49).space()).toMatchObject({ roomBytes: 0, isNearlyFull: true });
});

it('names the directory and the cause when it cannot measure the space', async () => {
  const disk = new BackupDisk(systemFiles, 'd', path, () => Promise.reject(new Error('EIO')));
  await expect(write(disk, 1, 1)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    detail: { reason: `cannot use ${path}/backups: EIO` },
  });
});
