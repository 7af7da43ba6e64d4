import { hasCode, seededRandom, sumOf } from '@azimuth/common';
import { makeShard, putShard, readShard } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

import type { SegmentStore } from '../../src/store/segment-store';
import type { SegmentStoreOptions } from '../../src/store/store-options';
import { CORRUPTION_RETRY_ROUNDS } from '../../src/store/store-maintenance';
import { silentObserver } from '../../src/store/store-observer';
import { MIB, openStore, simMachine } from '../store-fixture';
import type { SimMachine } from '../store-fixture';

const random = seededRandom(12);
const SMALL = { segmentBytesMax: 100_000 };
const FIRST = 'segments/shared-000000000001.segment';

async function filled(
  machine = simMachine(1),
  options: Partial<SegmentStoreOptions> = {},
): Promise<{
  machine: SimMachine;
  store: SegmentStore;
  kept: ShardFixture[];
  gone: ShardFixture[];
}> {
  const store = await openStore(machine, { ...SMALL, ...options });
  const kept: ShardFixture[] = [];
  const gone: ShardFixture[] = [];
  for (let index = 0; index < 40; index += 1) {
    const shard = makeShard(random, { sizeBytes: 10_000 });
    await putShard(store, shard);
    (index % 4 === 0 ? kept : gone).push(shard);
  }
  for (const shard of gone) await store.delete(shard.id);
  return { machine, store, kept, gone };
}

async function compactAll(store: SegmentStore): Promise<void> {
  for (let round = 0; round < 20; round += 1) await store.maintain();
}

async function expectContent(
  store: SegmentStore,
  kept: readonly ShardFixture[],
  gone: readonly ShardFixture[],
): Promise<void> {
  for (const shard of kept) {
    expect((await readShard(store, shard.id)).equals(shard.bytes)).toBe(true);
  }
  for (const shard of gone) expect(await store.stat(shard.id)).toBeNull();
  expect(store.statistics().shardCount).toBe(kept.length);
  expect(store.findings(10)).toEqual([]);
}

describe('compaction', () => {
  it('gives the space of deleted shards back and keeps the others', async () => {
    const { store, kept, gone } = await filled();
    const before = store.statistics().usedBytes;
    await compactAll(store);
    expect(store.statistics().usedBytes).toBeLessThan(before / 2);
    await expectContent(store, kept, gone);
    await store.close();
  });

  it.each([
    ['with free space leaves', 4_000_000, false],
    ['that is nearly full frees some of', 1_080_000, true],
  ])('on a disk %s the dead third of its segments', async (_, capacityBytes, isFreed) => {
    const store = await openStore(simMachine(1), {
      ...SMALL,
      space: { lowSpaceBytes: 0, capacityBytes },
    });
    const shards = Array.from({ length: 99 }, () => makeShard(random, { sizeBytes: 10_000 }));
    for (const shard of shards) await putShard(store, shard);
    const gone = shards.filter((_, at) => at % 3 === 0);
    for (const { id } of gone) await store.delete(id);
    const before = store.statistics().usedBytes;
    await compactAll(store);
    expect(store.statistics().usedBytes < 0.95 * before).toBe(isFreed);
    await expectContent(
      store,
      shards.filter((shard) => !gone.includes(shard)),
      gone,
    );
    await store.close();
  });

  it('does not copy tiny shards round and round on a full disk', async () => {
    const compacted = jest.fn();
    const space = { lowSpaceBytes: 0, capacityBytes: 410_000 };
    const observer = { ...silentObserver, compacted };
    const machine = simMachine(1);
    const store = await openStore(machine, { ...SMALL, space, observer });
    for (let count = 0; count < 1_000; count += 1)
      await putShard(store, makeShard(random, { sizeBytes: 150 }));
    await compactAll(store);
    expect(store.statistics().usedBytes).toBeGreaterThan(0.9 * space.capacityBytes);
    await store.close();
    const reopened = await openStore(machine, { ...SMALL, space, observer });
    await compactAll(reopened);
    expect(compacted).not.toHaveBeenCalled();
    await reopened.close();
  });

  it.each([1, 150])(
    'frees a disk full of %i-byte shards under scattered deletes',
    async (sizeBytes) => {
      const machine = simMachine(1, 200_000);
      const options = {
        segmentBytesMax: 10_000,
        space: { lowSpaceBytes: 30_000, capacityBytes: null },
      };
      const store = await openStore(machine, options);
      const succeeds = (work: Promise<unknown>): Promise<boolean> =>
        work.then(
          () => true,
          (error: unknown) => {
            if (hasCode(error, 'DISK_FULL')) return false;
            throw error;
          },
        );
      const kept: ShardFixture[] = [];
      for (;;) {
        const shard = makeShard(random, { sizeBytes });
        if (!(await succeeds(putShard(store, shard)))) break;
        kept.splice(random.below(kept.length + 1), 0, shard);
      }
      const gone = kept.splice(0, kept.length / 2);
      let rounds = 0;
      // Compaction runs only when a delete is refused, as if deletes were far faster.
      for (const { id } of gone) {
        while (!(await succeeds(store.delete(id)))) {
          expect((rounds += 1)).toBeLessThan(1_000);
          await store.maintain();
        }
        expect((await machine.disk.freeSpace()).freeBytes).toBeGreaterThan(options.segmentBytesMax);
      }
      for (let round = 0; round < 60; round += 1) await store.maintain();
      expect(store.statistics().state).toBe('online');
      const { operationCount } = machine.disk;
      await compactAll(store);
      expect(machine.disk.operationCount).toBe(operationCount);
      await store.close();
      await machine.indexBackend.destroy();
      const rebuilt = await openStore(machine, options);
      await expectContent(rebuilt, kept, gone);
      await rebuilt.close();
    },
  );

  it('begins when large shards have filled the disk, although no record was added', async () => {
    const options = { ...SMALL, ownSegmentAboveBytes: 20_000 };
    const store = await openStore(simMachine(1, 2_000_000), options);
    const shards = Array.from({ length: 30 }, () => makeShard(random, { sizeBytes: 10_000 }));
    for (const shard of shards) await putShard(store, shard);
    for (const { id } of shards.filter((_, at) => at % 3 === 0)) await store.delete(id);
    await compactAll(store);
    await putShard(store, makeShard(random, { sizeBytes: 1_550_000 }));
    const before = store.statistics().usedBytes;
    await compactAll(store);
    expect(store.statistics().usedBytes).toBeLessThan(before - 50_000);
    await store.close();
  });

  describe('on a file system that others fill', () => {
    const space = { lowSpaceBytes: 200_000, capacityBytes: null };
    const leave = async ({ disk }: SimMachine, bytes: number): Promise<void> => {
      disk.replace('other', Buffer.alloc(0));
      disk.replace('other', Buffer.alloc((await disk.freeSpace()).freeBytes - bytes));
    };

    it('begins no copy that needs the last quarter of the reserve, but removes dead segments', async () => {
      const { machine, store, kept, gone } = await filled(simMachine(1, 2_000_000), { space });
      await leave(machine, 60_000);
      const paths = machine.disk.paths();
      await compactAll(store);
      expect(machine.disk.paths()).toEqual(paths);
      const first = kept.splice(0, 3);
      for (const { id } of first) await store.delete(id);
      await leave(machine, 0);
      await compactAll(store);
      expect(machine.disk.paths()).not.toContain(FIRST);
      await expectContent(store, kept, [...gone, ...first]);
      await store.close();
    });

    it('gives back the space that a crash has left held', async () => {
      const { machine, store } = await filled();
      await store.close();
      machine.disk.replace('copy-room', Buffer.alloc(1_000));
      await (await openStore(machine, SMALL)).close();
      expect(machine.disk.paths()).not.toContain('copy-room');
    });
  });

  it('finishes on disks that share a file system with free space for only one copy', async () => {
    const machines = [1, 2, 3, 4].map((seed) => simMachine(seed));
    const alone = machines.map(({ disk }) => disk.freeSpace.bind(disk));
    const usedBytes = async (): Promise<number> => {
      const spaces = await Promise.all(alone.map((measure) => measure()));
      return sumOf(spaces.map((each) => each.capacityBytes - each.freeBytes));
    };
    let [capacityBytes, leastBytes] = [1024 * MIB, Infinity];
    const stores: SegmentStore[] = [];
    for (const [seed, machine] of machines.entries()) {
      machine.disk.freeSpace = async () => {
        const freeBytes = capacityBytes - (await usedBytes());
        leastBytes = Math.min(leastBytes, freeBytes);
        return { capacityBytes, freeBytes };
      };
      const space = { lowSpaceBytes: 16 * MIB, capacityBytes: null };
      const options = { segmentBytesMax: 4 * MIB, space, random: seededRandom(seed) };
      const store = await openStore(machine, options);
      const shards = Array.from({ length: 17 }, () => makeShard(random, { sizeBytes: MIB / 4 }));
      for (const shard of shards) await putShard(store, shard);
      for (const { id } of shards.slice(0, 3)) await store.delete(id);
      stores.push(store);
    }
    capacityBytes = (await usedBytes()) + 8 * MIB;
    for (let round = 0; round < 40; round += 1) {
      await Promise.all(stores.map((store) => store.maintain()));
    }
    expect(machines.filter(({ disk }) => disk.paths().includes(FIRST))).toHaveLength(0);
    expect(leastBytes).toBeGreaterThan(0);
    for (const store of stores) await store.close();
  });

  /** Reads of the first segment fail where `isBad` says so. */
  const withBadSector = (isBad: (offsetBytes: number) => boolean) => (machine: SimMachine) => {
    const open = machine.disk.open.bind(machine.disk);
    machine.disk.open = async (path, mode) => {
      const file = await open(path, mode);
      const read: typeof file.read = (target, offsetBytes) =>
        path === FIRST && isBad(offsetBytes)
          ? Promise.reject(Object.assign(new Error('i/o error'), { code: 'EIO' }))
          : file.read(target, offsetBytes);
      return { ...file, read };
    };
  };

  it.each<[string, (machine: SimMachine) => unknown]>([
    ['a corrupt record', ({ disk }) => disk.flip(FIRST, 64 + 128 + 50)],
    ['a bad sector in a record', withBadSector((offsetBytes) => offsetBytes === 64)],
    ['a bad sector in its header', withBadSector((offsetBytes) => offsetBytes === 0)],
    ['no file', ({ disk }) => disk.unlink(FIRST)],
  ])(
    'continues with the other segments when the emptiest has %s, and then rests',
    async (_, harm) => {
      const { machine, store, kept } = await filled();
      for (const { id } of kept.splice(1, 2)) await store.delete(id);
      await harm(machine);
      await compactAll(store);
      expect(machine.disk.paths().filter((path) => /00[234]\.segment/.test(path))).toEqual([]);
      const { operationCount } = machine.disk;
      await compactAll(store);
      expect(machine.disk.operationCount).toBe(operationCount);
      await store.close();
    },
  );

  it('tries a segment again after an hour, when a read error has passed', async () => {
    const { machine, store } = await filled();
    let isBad = true;
    withBadSector(() => isBad)(machine);
    await compactAll(store);
    isBad = false;
    await compactAll(store);
    expect(machine.disk.paths()).toContain(FIRST);
    for (let round = 0; round < CORRUPTION_RETRY_ROUNDS; round += 1) await store.maintain();
    expect(machine.disk.paths()).not.toContain(FIRST);
    await store.close();
  });

  it('C2: a rebuild after compaction brings no deleted shard back', async () => {
    const { machine, store, kept, gone } = await filled();
    await compactAll(store);
    await store.close();
    await machine.indexBackend.destroy();
    machine.powerLoss();
    const reopened = await openStore(machine, SMALL);
    await expectContent(reopened, kept, gone);
    await compactAll(reopened);
    await expectContent(reopened, kept, gone);
    await reopened.close();
  });

  it('C2: a tombstone outlives its segment while an older one may hold the shard', async () => {
    const machine = simMachine(2);
    const store = await openStore(machine, SMALL);
    const shardsOf = (count: number): ShardFixture[] =>
      Array.from({ length: count }, () => makeShard(random, { sizeBytes: 10_000 }));
    const [deleted, ...kept] = shardsOf(10) as [ShardFixture, ...ShardFixture[]];
    const shortLived = shardsOf(10);
    for (const shard of [deleted, ...kept]) await putShard(store, shard);
    // Put the tombstone in a segment that gets compacted, after an older segment that stays.
    await store.delete(deleted.id);
    for (const shard of shortLived) await putShard(store, shard);
    for (const shard of shortLived) await store.delete(shard.id);
    await compactAll(store);
    expect(machine.disk.paths()).toContain(FIRST);
    expect(machine.disk.paths()).not.toContain('segments/shared-000000000002.segment');
    await store.close();
    await machine.indexBackend.destroy();
    const reopened = await openStore(machine, SMALL);
    await expectContent(reopened, kept, [deleted, ...shortLived]);
    await reopened.close();
  });

  it('C3: keeps every shard when the power fails at any point of it', async () => {
    for (let operation = 1; operation < 60; operation += 3) {
      const { machine, store, kept, gone } = await filled();
      machine.disk.inject({ atOperation: operation, kind: 'crash' });
      await compactAll(store).catch(() => undefined);
      const hasCrashed = machine.disk.isCrashed;
      await store.close();
      machine.powerLoss();
      const reopened = await openStore(machine, SMALL);
      await expectContent(reopened, kept, gone);
      for (const shard of kept) await reopened.delete(shard.id);
      await compactAll(reopened);
      await reopened.close();
      await machine.indexBackend.destroy();
      const third = await openStore(machine, SMALL);
      await expectContent(third, [], [...kept, ...gone]);
      await third.close();
      if (!hasCrashed) return;
    }
  });

  it('C3: syncs the index before it removes a segment', async () => {
    const { machine, store } = await filled();
    const writes = jest.spyOn(machine.indexBackend.database, 'write');
    const syncs = jest.spyOn(machine.indexBackend, 'sync');
    const unlinks = jest.spyOn(machine.disk, 'unlink').mock;
    await compactAll(store);
    const removal = unlinks.invocationCallOrder[unlinks.calls.flat().indexOf(FIRST)]!;
    const lastBefore = (order: number[]) => order.findLast((each) => each < removal) ?? 0;
    expect(lastBefore(syncs.mock.invocationCallOrder)).toBeGreaterThan(
      lastBefore(writes.mock.invocationCallOrder),
    );
    await store.close();
  });

  it('C1: shards may be read, put and deleted while they are moved', async () => {
    const { store, kept, gone } = await filled();
    const deleted = kept.splice(0, 3);
    const added = [1, 2, 3].map(() => makeShard(random, { sizeBytes: 9_000 }));
    await Promise.all([
      compactAll(store),
      ...deleted.map((shard) => store.delete(shard.id)),
      ...added.map((shard) => putShard(store, shard)),
      ...kept.map(async (shard) => {
        expect((await readShard(store, shard.id)).equals(shard.bytes)).toBe(true);
      }),
    ]);
    await expectContent(store, [...kept, ...added], [...gone, ...deleted]);
    await store.close();
  });

  it('C4: a record that the index knows nothing of was lost by it, and is not dead', async () => {
    const { machine, store, kept, gone } = await filled();
    const { database } = machine.indexBackend;
    const lost = kept.slice(0, 5).map(({ id }) => id.blobId);
    for (const key of await database.keys({}).next(10_000)) {
      if (lost.some((blobId) => key.toString('hex').includes(blobId)))
        await database.write([{ key, value: null }]);
    }
    await compactAll(store);
    for (const shard of kept) {
      expect((await readShard(store, shard.id)).equals(shard.bytes)).toBe(true);
    }
    for (const shard of gone) expect(await store.stat(shard.id)).toBeNull();
    expect(machine.disk.paths()).not.toContain(FIRST);
    await store.close();
    const reopened = await openStore(machine, SMALL);
    await expectContent(reopened, kept, gone);
    await reopened.close();
  });

  it('leaves a segment with a corrupt record alone and reports the shard', async () => {
    const { machine, store, kept } = await filled();
    const first = kept[0] as ShardFixture;
    machine.disk.flip(FIRST, 64 + 128 + 50);
    await compactAll(store);
    expect(store.findings(10).map(({ id }) => id.blobId)).toEqual([first.id.blobId]);
    expect(machine.disk.paths()).toContain(FIRST);
    await putShard(store, first);
    await compactAll(store);
    expect(machine.disk.paths()).not.toContain(FIRST);
    await store.close();
  });
});
