import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MemoryIndexBackend } from '@azimuth/testkit';

import { DiskQueue } from '../../src/disk/disk-queue';
import { LevelIndexBackend } from '../../src/index/index-backend';
import { ShardIndex } from '../../src/index/shard-index';

describe('the index in LevelDB', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-index-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  /** Returns the keys that a table has after a write and a sync. */
  async function keysInTables(sync: (backend: LevelIndexBackend) => Promise<void>) {
    const backend = new LevelIndexBackend(directory);
    const database = await backend.open();
    await database.put(Buffer.from('a'), Buffer.from('1'));
    await sync(backend);
    await database.close();
    for (const name of readdirSync(directory)) {
      if (name.endsWith('.log')) writeFileSync(join(directory, name), '');
    }
    const again = await backend.open();
    const keys = await again.keys().all();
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
    const sync = async (backend: LevelIndexBackend): Promise<void> => {
      const loop = join(directory, 'loop.log');
      symlinkSync(loop, loop);
      await backend.sync(false);
      rmSync(loop);
    };
    expect(await keysInTables(sync)).toEqual(['a']);
  });
});

it('tells its backend of a failed write, until a sync has succeeded', async () => {
  const memory = new MemoryIndexBackend();
  const database = await memory.open();
  const told: boolean[] = [];
  const sync = (hasFailed: boolean): Promise<void> =>
    told.push(hasFailed) === 2 ? Promise.reject(new Error('no room')) : Promise.resolve();
  const backend = { open: () => Promise.resolve(database), sync, destroy: () => memory.destroy() };
  const index = await ShardIndex.open(backend, new DiskQueue());
  await index.sync();
  await database.close();
  await expect(index.writeMeta('state', {})).rejects.toThrow();
  await expect(index.sync()).rejects.toThrow('no room');
  await index.sync();
  await index.sync();
  expect(told).toEqual([false, true, true, false]);
});
