import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemHost } from '@azimuth/runtime';

import { DiskKeyValueStore } from '../../src/engine/disk-key-value-store';

it.each([
  ['its count', 1, 2],
  ['its size', 700_000, 100],
])(
  'a page that ends at %s fails, and skips no table that does not open',
  async (_, sizeBytes, count) => {
    const directory = mkdtempSync(join(tmpdir(), 'azimuth-ranges-'));
    const open = () => DiskKeyValueStore.open(systemHost, directory, () => undefined);
    const firstPage = async (store: DiskKeyValueStore): Promise<string> => {
      const range = store.range({ from: Buffer.from('a'), to: Buffer.from('z') });
      const page = await range.next(count).finally(() => range.close());
      return page.map(([key]) => String(key)).join();
    };
    const store = await open();
    const value = Buffer.alloc(sizeBytes);
    for (const keys of [['a'], ['b', 'c', 'd', 'e']]) {
      await store.write(keys.map((key) => ({ key: Buffer.from(key), value })));
      await store.files.flush();
    }
    expect(await firstPage(store)).toBe('a,b');
    await store.close();

    const reopened = await open();
    const tables = readdirSync(join(directory, 'store')).filter((name) => name.endsWith('.ldb'));
    rmSync(join(directory, 'store', tables.sort()[0]!));
    await expect(firstPage(reopened)).rejects.toThrow('IO error');
    await reopened.close();
    rmSync(directory, { recursive: true });
  },
);
