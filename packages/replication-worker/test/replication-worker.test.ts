import { EventConsumer, listEventConsumers } from '@azimuth/cluster-client';
import type { VersionEvent } from '@azimuth/records';

import { BUCKET_ID, Region } from './region-story';

const KEYS = ['a', 'b', 'c', 'd', 'e'];

async function writeSomething(region: Region): Promise<void> {
  const key = KEYS[region.random.below(KEYS.length)]!;
  const choice = region.random.below(5);
  if (choice === 0) await region.remove(key);
  else if (choice === 1) await region.tag(key);
  else await region.put(key);
}

describe('replication workers', () => {
  it.each(Array.from({ length: 15 }, (_, seed) => seed))(
    'lose nothing and keep the order of each key when they die at any call, seed %i',
    async (seed) => {
      const region = await Region.open(seed);
      const { random, other } = region;
      // Versions from before the consumer was registered come with the scan, in another order.
      const first = region.start('a');
      await region.pass(10);
      first.kill();
      other.failsOneOf = 3;
      const nodes = ['a', 'b', 'c'];
      let processes = nodes.map((node) => region.start(node, 1 + random.below(200)));
      for (let step = 0; step < 40; step += 1) {
        await writeSomething(region);
        if (random.below(3) === 0) await region.pass(1);
        expect(await region.missingBeforeRecoveryPoint()).toEqual([]);
        processes = processes.map((each, index) =>
          each.isDead && random.below(4) === 0
            ? region.start(nodes[index]!, 1 + random.below(200))
            : each,
        );
      }
      for (const process of processes) process.kill();
      other.failsOneOf = 0;
      const last = region.start('d');
      await region.pass(90);
      await region.expectEqual();
      expect(other.outOfOrder).toBe(0);
      last.stop();
    },
  );

  it('leave all copies to the others while they lack the root key', async () => {
    const region = await Region.open(1);
    const wrong = region.start('a');
    await region.pass(10);
    region.unfit.add('a');
    await region.pass(3);
    for (const key of KEYS) await region.put(key);
    await region.pass(10);
    expect([wrong.worker.inFlight(), await region.statuses()]).toEqual([[], ['PENDING']]);
    region.start('b');
    await region.pass(30);
    await region.expectEqual();
  });

  it('copy from the other index groups while one has no leader', async () => {
    const region = await Region.open(1);
    const first = region.start('a');
    await region.pass(10);
    first.kill();
    for (const key of KEYS) await region.put(key);
    region.leaderless = 'index-0';
    region.start('b');
    await region.pass(30);
    expect(region.other.copies.size).toBeGreaterThan(0);
    expect(region.other.copies.size).toBeLessThan(KEYS.length);
    region.leaderless = null;
    await region.pass(90);
    await region.expectEqual();
  });

  it('R-10: keeps versions PENDING during an outage, tries little, and then copies them', async () => {
    const region = await Region.open(1);
    const { other } = region;
    region.start('a');
    await region.pass(10);
    other.refusal = ['temporary', 'ServiceUnavailable'];
    for (let count = 0; count < 200; count += 1) await region.put(`key ${count}`);
    await region.pass(600);
    expect(await region.statuses()).toEqual(['PENDING']);
    expect(other.requests).toBeLessThan(1_000);
    other.refusal = null;
    await region.pass(45);
    await region.expectEqual();
  });

  // Seen with a real MinIO that was killed (test/services/minio.test.ts).
  it('R-10: continues after an outage although its timers end early and nobody writes', async () => {
    const region = await Region.open(1);
    region.start('a');
    await region.pass(10);
    region.other.refusal = ['temporary', 'ServiceUnavailable'];
    for (const key of KEYS) await region.put(key);
    await region.pass(60);
    region.other.refusal = null;
    await region.pass(45);
    await region.expectEqual();
  });

  it('R-11: shows why the destination takes no copies, and continues when it is fixed', async () => {
    const region = await Region.open(2);
    const { other } = region;
    const before = region.start('a');
    await region.pass(10);
    other.refusal = ['bucket', 'DstBucketUnversioned'];
    for (const key of KEYS) await region.put(key);
    await region.pass(30);
    const states = (await region.heads()).map(({ replication }) => replication?.['photos']);
    expect(states).toEqual(
      KEYS.map(() => ({ rule: 'all', status: 'FAILED', reason: 'DstBucketUnversioned' })),
    );
    // The next replication worker does not know that the destination was blocked.
    before.kill();
    region.start('b');
    await region.pass(30);
    const { requests } = other;
    await region.pass(600);
    expect(other.requests - requests).toBeLessThan(100);
    other.refusal = null;
    await region.pass(90);
    await region.expectEqual();
  });

  it('R-11: shows a version as FAILED again when a retry meets the same obstacle', async () => {
    const region = await Region.open(2);
    region.start('a');
    await region.pass(10);
    region.other.refusal = ['bucket', 'DstBucketUnversioned'];
    await region.put('late');
    await region.pass(30);
    await region.metadata.root('BeginBucketScan', {
      bucket: 'photos',
      bucketId: BUCKET_ID,
      purpose: 'replication-retry',
    });
    await region.pass(30);
    expect(await region.statuses()).toEqual(['FAILED']);
  });

  it('R-11: tries FAILED versions again when the configuration has changed', async () => {
    const region = await Region.open(3);
    const { other } = region;
    region.start('a');
    await region.pass(10);
    other.refusedKey = 'b';
    for (const key of KEYS) await region.put(key);
    await region.pass(10);
    expect([...(await region.statuses())].sort()).toEqual(['COMPLETED', 'FAILED']);
    other.refusedKey = null;
    await region.pass(60);
    expect(await region.statuses()).toContain('FAILED');
    await region.touch();
    await region.pass(10);
    await region.expectEqual();
  });

  it('S4: a version whose refusal looks like that of the bucket holds up no others', async () => {
    const region = await Region.open(3);
    const { other } = region;
    region.start('a');
    await region.pass(10);
    [other.refusedKey, other.refusedScope] = ['b', 'bucket'];
    for (const key of KEYS) await region.put(key);
    await region.pass(30);
    // The version has left the queue, so only an explicit retry sends it.
    other.refusedKey = null;
    await region.pass(120);
    const failed = (await region.heads()).filter(
      ({ replication }) => replication?.['photos']?.status !== 'COMPLETED',
    );
    expect(failed.map(({ key }) => key)).toEqual(['b']);
  });

  it('share a bucket by index group, copy nothing twice, and replace a dead worker in seconds', async () => {
    const region = await Region.open(4);
    const processes = ['a', 'b', 'c'].map((node) => region.start(node));
    await region.pass(10);
    const busy = processes.filter(({ worker }) => worker.inFlight().length > 0);
    expect(busy).toHaveLength(2);
    for (const key of KEYS) await region.put(key);
    await region.pass(5);
    // A copy is a request and its response.
    expect(region.other.requests).toBe(2 * KEYS.length);
    busy[0]!.kill();
    for (const key of KEYS) await region.put(key);
    await region.pass(10);
    await region.expectEqual();
    for (const process of processes) if (!process.isDead) process.stop();
    await region.pass(2);
    await Promise.all(processes.filter(({ isDead }) => !isDead).map(({ ended }) => ended));
  });

  it('removes its consumer when the rule is gone, and copies what was PENDING when it returns', async () => {
    const region = await Region.open(5);
    const indexGroups = ['index-0', 'index-1'];
    const consumers = () =>
      listEventConsumers(region.metadata, { indexGroups, bucketId: BUCKET_ID });
    region.start('a');
    await region.pass(10);
    expect(await consumers()).toMatchObject([{ name: 'replication:photos' }]);
    region.other.refusal = ['temporary', 'ServiceUnavailable'];
    await region.put('a');
    await region.configure(null);
    await region.pass(150);
    expect(await consumers()).toEqual([]);
    region.other.refusal = null;
    await region.touch();
    await region.pass(10);
    await region.expectEqual();
  });

  it('copies everything when the log has lost events', async () => {
    const region = await Region.open(7);
    const first = region.start('a');
    await region.pass(10);
    first.kill();
    for (let count = 0; count < 30; count += 1) await region.put(KEYS[count % KEYS.length]!);
    region.lostBefore = 10;
    region.start('b');
    await region.pass(20);
    await region.expectEqual();
  });

  it('P5: the recovery point follows the writes, and never passes a failed copy', async () => {
    const region = await Region.open(6);
    region.start('a');
    await region.pass(10);
    const write = async (): Promise<void> => {
      for (const key of KEYS) {
        await region.put(key);
        await region.pass(2);
      }
    };
    await write();
    expect(region.clock.wallMs() - region.other.completeMs).toBeLessThan(5_000);
    region.other.refusedKey = 'b';
    await write();
    expect(await region.missingBeforeRecoveryPoint()).toEqual([]);
  });

  it('R-14: one event tells of a failed, an overdue and a late copy', async () => {
    const region = await Region.open(8);
    const source = { indexGroups: ['index-0', 'index-1'], bucketId: BUCKET_ID, name: 'test' };
    const consumer = new EventConsumer(region.metadata, source);
    const eventsAfter = async (seconds: number): Promise<readonly string[]> => {
      await region.pass(seconds);
      const seen: VersionEvent[] = [];
      await consumer.catchUp({
        handle: (events) => Promise.resolve(void seen.push(...events)),
        compareAll: () => Promise.resolve(),
      });
      return seen.map(({ key, event }) => `${key} ${event}`).sort();
    };
    await consumer.register();
    region.start('a');
    await region.pass(10);
    region.other.refusal = ['temporary', 'ServiceUnavailable'];
    for (const key of ['a', 'b']) await region.put(key);
    expect(await eventsAfter(14 * 60)).toEqual(['a created', 'b created']);
    expect(await eventsAfter(3 * 60)).toEqual(['a copy-overdue', 'b copy-overdue']);
    region.other.refusal = null;
    region.other.refusedKey = 'b';
    expect(await eventsAfter(60)).toEqual(['a copy-arrived-late', 'b copy-failed']);
  });
});

it('a worker sends no recovery point from before the correction of its clock', async () => {
  const region = await Region.open(1);
  const worker = region.start('a');
  await region.pass(10);
  region.workerSkewMs = 30 * 86_400_000;
  await region.put('a');
  await region.pass(10);
  region.workerSkewMs = 0;
  await region.put('b');
  await region.pass(10);
  await region.expectEqual();
  expect(region.other.completeMs).toBeLessThan(region.clock.wallMs());
  worker.stop();
});

it.each([false, true])('S5: a raised horizon needs no retry (new worker: %s)', async (isNew) => {
  const region = await Region.open(1);
  let worker = region.start('a');
  await region.pass(40);
  region.other.horizonMs = 0;
  await region.put('a');
  await region.pass(70);
  expect([await region.statuses(), region.other.requests]).toEqual([['FAILED'], 1]);
  if (isNew) {
    worker.stop();
    worker = region.start('b');
    await region.pass(20);
  }
  region.other.horizonMs = Infinity;
  await region.pass(40);
  await region.expectEqual();
  worker.stop();
});
