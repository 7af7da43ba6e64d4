import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemHost } from '@azimuth/runtime';
import { canMountVolumes, mountSmallVolume } from '@azimuth/testkit';
import type { SmallVolume } from '@azimuth/testkit';

import { DiskKeyValueStore } from '../../src/engine/disk-key-value-store';

const VALUE = Buffer.alloc(4_096, 'v');

// Only root may mount, and not in every container.
(canMountVolumes() ? describe : describe.skip)('LevelDB on a volume that is full', () => {
  let directory: string;
  let volume: SmallVolume;
  const discarded: string[] = [];
  const open = (): Promise<DiskKeyValueStore> =>
    DiskKeyValueStore.open(systemHost, directory, (reason) => discarded.push(reason));

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-level-'));
    volume = mountSmallVolume(directory, 8 * 1024 * 1024);
  });

  afterEach(() => {
    volume.unmount();
    rmSync(directory, { recursive: true });
  });

  it('refuses what has no space, and has all of before when it is opened again', async () => {
    const store = await open();
    const keyOf = (number: number): Buffer => Buffer.from(`key-${String(number).padStart(6, '0')}`);
    let count = 0;
    const writeOn = async (): Promise<never> => {
      for (;;) {
        await store.write([{ key: keyOf(count), value: VALUE }]);
        count += 1;
        if (count === 100) volume.fill(100 * VALUE.length);
      }
    };
    await expect(writeOn()).rejects.toMatchObject({ code: 'DISK_FULL' });
    expect(count).toBeGreaterThan(100);
    await expect(store.close()).rejects.toMatchObject({ code: 'DISK_FULL' });

    volume.clear();
    const again = await open();
    for (let number = 0; number < count; number += 1) {
      expect(again.get(keyOf(number))?.equals(VALUE)).toBe(true);
    }
    expect(discarded).toEqual([]);
    await again.write([{ key: keyOf(count), value: VALUE }]);
    await again.close();
  });
});
