import { seededRandom } from '@azimuth/common';
import { makeShard, putShard, readShard, VirtualClock } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

import { DiskQueue, HUNG_BEATS } from '../../src/disk/disk-queue';
import { RUN_LENGTH } from '../../src/segment/segment-table';
import type { SegmentStore } from '../../src/store/segment-store';
import { audit, AS_IF_LARGE, openStore, simMachine } from '../store-fixture';
import type { SimMachine } from '../store-fixture';

const random = seededRandom(32);
const OPTIONS = { ...AS_IF_LARGE, segmentBytesMax: 4_000, ownSegmentAboveBytes: 500 };
const [SHARED_BYTES, OWN_BYTES] = [100, 600];

async function put(store: SegmentStore, count: number, sizeBytes: number): Promise<ShardFixture[]> {
  const shards = Array.from({ length: count }, () => makeShard(random, { sizeBytes }));
  for (const shard of shards) await putShard(store, shard);
  return shards;
}

async function kill(machine: SimMachine, store: SegmentStore): Promise<void> {
  machine.disk.inject({ atOperation: 1, kind: 'crash' });
  await store.close();
  machine.disk.kill();
}

function ownFiles({ disk }: SimMachine): string[] {
  return disk.paths().filter((path) => path.includes('own-'));
}

/** A disk with a checkpoint, whose process has then written a little and was killed. */
async function killedDisk(count: number) {
  const machine = simMachine(1);
  const store = await openStore(machine, OPTIONS);
  const old = [...(await put(store, count, SHARED_BYTES)), ...(await put(store, count, OWN_BYTES))];
  await store.close();
  const second = await openStore(machine, OPTIONS);
  const fresh = [...(await put(second, 3, SHARED_BYTES)), ...(await put(second, 2, OWN_BYTES))];
  await kill(machine, second);
  return { machine, old, fresh };
}

describe('the start of a large disk', () => {
  it('V2: does the same work after a kill, however many shards are before the checkpoint', async () => {
    const work = [];
    for (const count of [5, 100]) {
      const { machine } = await killedDisk(count);
      const queue = new DiskQueue();
      const [opens, lists] = [jest.spyOn(machine.disk, 'open'), jest.spyOn(machine.disk, 'list')];
      const reads = jest.spyOn(queue, 'run');
      const store = await openStore(machine, { ...OPTIONS, queue });
      work.push([opens, lists, reads].map(({ mock }) => mock.calls.length));
      expect(lists).not.toHaveBeenCalledWith('segments/run-0000000003ff');
      await store.close();
    }
    expect(work[1]).toEqual(work[0]);
  });

  it('K2: serves all shards at once, and has counted them after the audit', async () => {
    const { machine, old, fresh } = await killedDisk(20);
    const store = await openStore(machine, OPTIONS);
    for (const { id, bytes } of [...old, ...fresh])
      expect(await readShard(store, id)).toEqual(bytes);
    expect(store.statistics().shardCount).toBe(40);
    await audit(store);
    const segments = machine.disk.paths().filter((path) => path.endsWith('.segment'));
    const usedBytes = segments.reduce((sum, path) => sum + machine.disk.contentOf(path).length, 0);
    expect(store.statistics()).toMatchObject({ shardCount: 45, usedBytes });
    await store.close();
  });

  it('V6: removes the file of a shard whose deletion a kill has cut short', async () => {
    const machine = simMachine(2);
    const store = await openStore(machine, OPTIONS);
    const [shard] = (await put(store, 1, OWN_BYTES)) as [ShardFixture];
    await store.maintain();
    machine.disk.inject({ atOperation: 1, kind: 'crash', of: 'name' });
    await store.delete(shard.id);
    await store.close();
    machine.disk.kill();
    expect(ownFiles(machine)).toHaveLength(1);
    await (await openStore(machine, OPTIONS)).close();
    expect(ownFiles(machine)).toEqual([]);
  });

  it('K1: finds a shard that was still arriving at the checkpoint', async () => {
    const machine = simMachine(3);
    const store = await openStore(machine, OPTIONS);
    const shard = makeShard(random, { sizeBytes: OWN_BYTES });
    const upload = await store.beginPut(shard.id, shard.attributes);
    await store.maintain();
    await machine.indexBackend.sync();
    await putShard({ beginPut: () => Promise.resolve(upload) } as unknown as SegmentStore, shard);
    await kill(machine, store);
    machine.indexBackend.powerLoss({ ...random, below: () => 1 });
    const reopened = await openStore(machine, OPTIONS);
    expect(await reopened.verify(shard.id)).toBe('intact');
    await reopened.close();
  });

  it.each(['own-', 'shared-'])('V5: reports the shards of a missing %s file', async (kind) => {
    const { machine, old } = await killedDisk(1);
    await machine.disk.unlink(machine.disk.paths().find((path) => path.includes(kind)) ?? '');
    const store = await openStore(machine, OPTIONS);
    await audit(store);
    expect(store.findings(10).map(({ id }) => id)).toEqual([old[Number(kind === 'own-')]?.id]);
    await store.close();
  });

  it('V5: reports a record that the tail has lost, also after a second start', async () => {
    const { machine, fresh } = await killedDisk(1);
    const path = machine.disk.paths().findLast((each) => each.includes('shared-')) ?? '';
    machine.disk.flip(path, 64 + 40);
    await (await openStore(machine, OPTIONS)).close();
    const store = await openStore(machine, OPTIONS);
    await audit(store);
    expect(store.findings(10).map(({ id }) => id)).toEqual([fresh[0]?.id]);
    await store.close();
  });

  it.each([
    ['has lost an entry', null],
    ['has a corrupt entry', Buffer.alloc(64, 1)],
  ])('V3: has an index rebuilt that %s', async (_, value) => {
    const machine = simMachine(4);
    const first = await openStore(machine, OPTIONS);
    const [shard] = (await put(first, 3, OWN_BYTES)) as [ShardFixture];
    await audit(first);
    await first.close();
    const database = await machine.indexBackend.open();
    const [key] = await database.keys({ gte: Buffer.from(`62${shard.id.blobId}`, 'hex') }).next(1);
    await database.write([{ key: key as Buffer, value }]);
    const onIndexCorrupt = jest.fn();
    const store = await openStore(machine, { ...OPTIONS, onIndexCorrupt });
    await expect(audit(store)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    expect(onIndexCorrupt).toHaveBeenCalled();
    await store.close();
    const rebuilt = await openStore(machine, { ...OPTIONS, isIndexCorrupt: true });
    expect(await rebuilt.verify(shard.id)).toBe('intact');
    await rebuilt.close();
  });
});

it('keeps one entry for a run of single-shard segments, and none when they are gone', async () => {
  const machine = simMachine(5);
  const store = await openStore(machine, { ...OPTIONS, segmentBytesMax: 1e6 });
  const shards = await put(store, RUN_LENGTH, OWN_BYTES);
  expect(store.scrubSegments().map(({ number }) => number)).toEqual([1023, 2047]);
  await Promise.all(shards.map(({ id }) => store.delete(id)));
  for (const run of [1023, 2047]) await store.scrubSegment(run, () => Promise.resolve());
  const names = await machine.disk.list('segments');
  expect(names.filter((name) => name.startsWith('run-'))).toEqual(['run-0000000007ff']);
  await store.close();
});

it('X2: reads the index off the thread, and knows when such a read hangs', async () => {
  const [machine, queue] = [simMachine(6), new DiskQueue()];
  const store = await openStore(machine, { queue });
  const { database } = machine.indexBackend;
  let response = (): void => undefined;
  const hanging = new Promise<undefined>((resolve) => (response = () => resolve(undefined)));
  jest.spyOn(database, 'get').mockReturnValueOnce(hanging);
  const read = store.stat(makeShard(random, { sizeBytes: 1 }).id);
  await new VirtualClock().runUntil(1);
  for (let beat = 0; beat < HUNG_BEATS; beat += 1) {
    expect(queue.isHung).toBe(false);
    queue.beat();
  }
  expect(queue.isHung).toBe(true);
  response();
  await read;
  expect(queue.isHung).toBe(false);
  await store.close();
});
