import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemHost } from '@azimuth/runtime';
import { MemoryIndexBackend } from '@azimuth/testkit';

import { DiskQueue } from '../../src/disk/disk-queue';
import { indexBackendAt } from '../../src/index/index-backend';
import type { IndexBackend } from '../../src/index/index-backend';
import { ShardIndex } from '../../src/index/shard-index';

describe('the index in LevelDB', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-index-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  /** Returns the keys that a table has after a write and a sync. */
  async function keysInTables(sync: (backend: IndexBackend) => Promise<void>) {
    const backend = indexBackendAt(systemHost, directory);
    const database = await backend.open();
    await database.write([{ key: Buffer.from('a'), value: Buffer.from('1') }]);
    await sync(backend);
    await database.close();
    for (const name of readdirSync(directory)) {
      if (name.endsWith('.log')) rmSync(join(directory, name));
    }
    const again = await backend.open();
    const keys = await again.keys({}).next(10_000);
    await again.close();
    return keys.map(String);
  }

  it('makes no table for a sync, because all others would be rewritten', async () => {
    expect(await keysInTables((backend) => backend.sync(false))).toEqual([]);
  });

  it('does not rely on its log after a failure', async () => {
    expect(await keysInTables((backend) => backend.sync(true))).toEqual(['a']);
  });

  it('does not rely on a log that it cannot sync', async () => {
    const sync = async (backend: IndexBackend): Promise<void> => {
      mkdirSync(join(directory, 'SYNCED.draft'));
      await backend.sync(false);
    };
    expect(await keysInTables(sync)).toEqual(['a']);
  });

  const flip = (at: number) => (bytes: Buffer) => bytes.map((byte, i) => (i === at ? ~byte : byte));
  it.each<[string, RegExp, (bytes: Buffer) => Uint8Array, string[] | 'STATE_CORRUPT']>([
    ['keeps what an intact log has', /\.log$/, (bytes) => bytes, ['a', 'b', 'c']],
    [
      'accepts a log whose end was never synced',
      /\.log$/,
      (bytes) => bytes.subarray(0, -3),
      ['a', 'b'],
    ],
    ['refuses corruption in the part of the first sync', /\.log$/, flip(10), 'STATE_CORRUPT'],
    ['refuses corruption in the part of the second', /\.log$/, flip(35), 'STATE_CORRUPT'],
    [
      'refuses a log that has lost synced bytes',
      /\.log$/,
      (bytes) => bytes.subarray(0, 30),
      'STATE_CORRUPT',
    ],
    ['refuses when it cannot tell', /^SYNCED$/, flip(5), 'STATE_CORRUPT'],
  ])('G1: %s', async (_, file, change, outcome) => {
    const backend = indexBackendAt(systemHost, directory);
    const database = await backend.open();
    for (const key of 'abc') {
      // Each record has 24 bytes.
      await database.write([{ key: Buffer.from(key), value: Buffer.from('1') }]);
      if (key !== 'c') await backend.sync(false);
    }
    await database.close();
    const path = join(
      directory,
      readdirSync(directory).find((name) => file.test(name))!,
    );
    writeFileSync(path, change(readFileSync(path)));
    const found = await backend.open().then(
      async (again) =>
        (
          await again
            .keys({})
            .next(10_000)
            .finally(() => again.close())
        ).map(String),
      (error: unknown) => (error as { code: string }).code,
    );
    expect(found).toEqual(outcome);
  });

  it.each<[string, (log: string) => void]>([
    [
      'is corrupt, without its checksums',
      (log) => {
        rmSync(join(directory, 'SYNCED'));
        writeFileSync(log, flip(10)(readFileSync(log)));
      },
    ],
    [
      'LevelDB could not open',
      (log) => {
        rmSync(log);
        symlinkSync('nowhere', log);
      },
    ],
  ])('G1: refuses a log that %s', async (_, harm) => {
    const backend = indexBackendAt(systemHost, directory);
    const database = await backend.open();
    await database.write([{ key: Buffer.from('a'), value: Buffer.from('1') }]);
    await backend.sync(false);
    await database.close();
    harm(
      join(
        directory,
        readdirSync(directory).find((name) => name.endsWith('.log'))!,
      ),
    );
    await expect(backend.open()).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  });

  it('replaces a corrupt index only when nobody else has it open', async () => {
    const open = () => ShardIndex.open(indexBackendAt(systemHost, directory), new DiskQueue());
    const first = await open();
    writeFileSync(join(directory, 'SYNCED'), 'rot');
    await expect(open()).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    expect(readdirSync(directory)).toContain('CURRENT');
    await first.close();
    await (await open()).close();
    expect(readdirSync(directory)).not.toContain('SYNCED');
  });
});

it('tells its backend of a failed write, until a sync has succeeded', async () => {
  const memory = new MemoryIndexBackend();
  const database = await memory.open();
  const told: boolean[] = [];
  const sync = (hasFailed: boolean): Promise<void> =>
    told.push(hasFailed) === 2 ? Promise.reject(new Error('no space')) : Promise.resolve();
  const backend = { open: () => Promise.resolve(database), sync, destroy: () => memory.destroy() };
  const index = await ShardIndex.open(backend, new DiskQueue());
  await index.sync();
  await database.close();
  await expect(index.writeMeta('state', {})).rejects.toThrow();
  await expect(index.sync()).rejects.toThrow('no space');
  await index.sync();
  await index.sync();
  expect(told).toEqual([false, true, true, false]);
});
