import { seededRandom } from '@azimuth/common';
import { makeShard, putShard, readShard } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

import { SEGMENT_DIRECTORY } from '../../src/segment/segment-table';
import type { SegmentStore } from '../../src/store/segment-store';
import { AS_IF_LARGE, audit, openStore, simMachine } from '../store-fixture';
import type { SimMachine } from '../store-fixture';

/** What the client of a store knows: each shard is stored, deleted, or nobody can tell. */
type Knowledge = 'stored' | 'deleted' | 'unknown';

interface Client {
  readonly shards: readonly ShardFixture[];
  readonly knowledge: Map<ShardFixture, Knowledge>;
}

/** Limits so small that the workload fills shared segments and creates single-shard ones. */
const SMALL = { ...AS_IF_LARGE, segmentBytesMax: 40_000, ownSegmentAboveBytes: 64_000 };

const SHARDS = [40, 17_000, 5000, 90_000, 16_384, 60_000, 65_537].map((sizeBytes) =>
  makeShard(seededRandom(sizeBytes), { sizeBytes }),
);
const SEEDS = 12;

function makeClient(): Client {
  return { shards: SHARDS, knowledge: new Map(SHARDS.map((shard) => [shard, 'deleted'])) };
}

/** Puts, deletes and compacts until something fails, recording what was acknowledged. */
async function work(store: SegmentStore, client: Client): Promise<void> {
  const note = async (shard: ShardFixture, end: Knowledge, run: Promise<void>): Promise<void> => {
    const before = client.knowledge.get(shard);
    client.knowledge.set(shard, before === end ? end : 'unknown');
    await run;
    client.knowledge.set(shard, end);
  };
  const [a, b, c, d, e, f, g] = client.shards as [
    ...[ShardFixture, ShardFixture, ShardFixture, ShardFixture],
    ...[ShardFixture, ShardFixture, ShardFixture],
  ];
  const put = (shard: ShardFixture): Promise<void> => note(shard, 'stored', putShard(store, shard));
  const remove = (shard: ShardFixture): Promise<void> =>
    note(shard, 'deleted', store.delete(shard.id));
  await Promise.all([put(a), put(b), put(c)]);
  await put(d);
  // A checkpoint while shards are being written and deleted.
  await Promise.all([store.maintain(), remove(b), put(g)]);
  await put(e);
  await remove(d);
  await Promise.all([put(f), put(b), remove(c)]);
  await store.maintain();
  await put(d);
  await store.close();
}

/** K1: acknowledged shards read back identical; K2: nothing is ever served with other bytes. */
async function check(store: SegmentStore, client: Client): Promise<void> {
  for (const [shard, knowledge] of client.knowledge) {
    const isStored = (await store.stat(shard.id)) !== null;
    if (knowledge !== 'unknown') expect(isStored).toBe(knowledge === 'stored');
    if (isStored) expect((await readShard(store, shard.id)).equals(shard.bytes)).toBe(true);
  }
  await audit(store);
  expect(store.findings(10)).toEqual([]);
}

async function crashAt(
  operation: number,
  seed: number,
  restart: (machine: SimMachine) => void,
): Promise<boolean> {
  const machine = simMachine(seed);
  const client = makeClient();
  const store = await openStore(machine, SMALL);
  machine.disk.inject({ atOperation: operation, kind: 'crash' });
  let hasCrashed = false;
  try {
    await work(store, client);
  } catch {
    hasCrashed = machine.disk.isCrashed;
    expect(hasCrashed).toBe(true);
  }
  // Stop the crashed store. Every disk operation fails until the machine is up again.
  await store.close().catch(() => undefined);
  restart(machine);

  const reopened = await openStore(machine, SMALL);
  await check(reopened, client);
  for (const shard of client.shards) {
    await putShard(reopened, shard);
    client.knowledge.set(shard, 'stored');
  }
  // Whatever the first crash left counts as durable once it is acknowledged again.
  machine.powerLoss();
  const third = await openStore(machine, SMALL);
  await check(third, client);
  expect(third.statistics().shardCount).toBe(client.shards.length);
  await third.close();
  const own = machine.disk.paths().filter((path) => path.includes('own-'));
  expect(own).toHaveLength(2);
  return hasCrashed;
}

async function crashEverywhere(restart: (machine: SimMachine) => void): Promise<number> {
  for (let operation = 1; ; operation += 1) {
    const hasCrashed = await crashAt(operation, 1000 + operation, restart);
    if (!hasCrashed) return operation - 1;
  }
}

describe('crash points', () => {
  it('keeps every acknowledged shard when the power fails at any write, sync or rename', async () => {
    const points = await crashEverywhere((machine) => machine.powerLoss());
    expect(points).toBeGreaterThan(30);
  });

  it('keeps every acknowledged shard when the process is killed anywhere', async () => {
    const points = await crashEverywhere(({ disk }) => disk.kill());
    expect(points).toBeGreaterThan(30);
  });

  it('keeps every acknowledged shard when the index is lost together with the power', async () => {
    const points = await crashEverywhere((machine) => {
      machine.powerLoss();
      void machine.indexBackend.destroy();
    });
    expect(points).toBeGreaterThan(30);
  });

  it('does not believe an index of which a power cut has lost a part', async () => {
    const machine = simMachine(3);
    const random = seededRandom(3);
    const client = makeClient();
    const store = await openStore(machine, SMALL);
    for (const shard of client.shards) {
      await putShard(store, shard);
      client.knowledge.set(shard, 'stored');
    }
    // Recovery always rescans an open segment, but trusts the index for a sealed one.
    const isShared = (name: string): boolean => name.startsWith('shared-');
    while ((await machine.disk.list(SEGMENT_DIRECTORY)).filter(isShared).length < 3) {
      await putShard(store, makeShard(random, { sizeBytes: 30_000 }));
    }
    machine.disk.inject({ atOperation: 1, kind: 'crash' });
    await putShard(store, makeShard(random, { sizeBytes: 40 })).catch(() => undefined);
    await store.close().catch(() => undefined);
    // A power cut may keep all segment writes, while LevelDB loses its unsynced ones.
    machine.disk.kill();
    const database = await machine.indexBackend.open();
    const lost = Buffer.from(client.shards[0]?.id.blobId ?? '', 'hex');
    for (const key of await database.keys({}).next(10_000))
      if (key.includes(lost)) await database.write([{ key, value: null }]);
    const reopened = await openStore(machine, SMALL);
    await check(reopened, client);
    await reopened.close();
  });

  it(`survives random crashes in a row (${SEEDS} seeds)`, async () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      try {
        await crashRepeatedly(seed);
      } catch (error) {
        throw new Error(`seed ${seed} fails`, { cause: error });
      }
    }
  });
});

async function crashRepeatedly(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const machine = simMachine(seed);
  const client = makeClient();
  for (let life = 0; life < 6; life += 1) {
    const store = await openStore(machine, SMALL);
    await check(store, client);
    machine.disk.inject({ atOperation: 1 + random.below(50), kind: 'crash' });
    await work(store, client).catch(() => undefined);
    await store.close().catch(() => undefined);
    if (random.below(2) === 0) machine.disk.kill();
    else machine.powerLoss();
  }
}
