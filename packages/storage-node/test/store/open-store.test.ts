import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  CRASHES_MAX,
  CrashLoopDetector,
  seededRandom,
  silentLogger,
  systemClock,
  systemFiles,
  systemProcess,
} from '@azimuth/common';
import { makeShard, putShard, VirtualClock } from '@azimuth/testkit';

import { openDiskIdentity } from '../../src/disk/disk-identity';
import type { IndexBackend } from '../../src/index/index-backend';
import { openStoreOf } from '../../src/store/open-store';
import type { SegmentStore } from '../../src/store/segment-store';
import { silentObserver } from '../../src/store/store-observer';
import { MIB, openStore, OWNER, simMachine } from '../store-fixture';

describe('a shard index that ends the process', () => {
  let directory: string;
  const machine = simMachine(9);
  const random = seededRandom(9);
  let discards = 0;

  /** Starts the node again on the same disk. `indexBackend` may hang. */
  async function start(
    indexBackend: IndexBackend,
  ): Promise<{ readonly store: SegmentStore; readonly starts: CrashLoopDetector }> {
    const shared = {
      files: systemFiles,
      process: systemProcess,
      clock: new VirtualClock(),
      logger: silentLogger,
    };
    const starts = new CrashLoopDetector(join(directory, 'index.starts'), shared);
    const options = {
      disk: machine.disk,
      indexBackend,
      random,
      clock: systemClock,
      logger: silentLogger,
      observer: silentObserver,
      identity: await openDiskIdentity(machine.disk, OWNER, random),
      space: { lowSpaceBytes: 0, capacityBytes: null },
      segmentBytesMax: MIB,
      ownSegmentAboveBytes: MIB,
    };
    const onDiscard = (): void => void (discards += 1);
    return { store: await openStoreOf(options, starts, onDiscard), starts };
  }

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-starts-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it('is discarded after several starts that never came to an end, and made from the segments', async () => {
    const first = await openStore(machine);
    const shard = makeShard(random, { sizeBytes: 5_000 });
    await putShard(first, shard);
    await first.close();

    for (let crash = 0; crash < CRASHES_MAX; crash += 1) {
      await new Promise<void>((onOpen) => {
        const open = () => new Promise<never>(() => onOpen());
        void start({ open, sync: () => Promise.resolve(), destroy: () => Promise.resolve() });
      });
    }
    expect(discards).toBe(0);
    const { store, starts } = await start(machine.indexBackend);
    expect(discards).toBe(1);
    expect(await store.verify(shard.id)).toBe('intact');
    await store.close();
    starts.reset();
    const again = await start(machine.indexBackend);
    expect(discards).toBe(1);
    await again.store.close();
    again.starts.reset();
  });
});
