import { seededRandom, StoreError } from '@azimuth/common';
import { indexGroupOfSlot } from '@azimuth/placement';
import { indexSlotOfKey } from '@azimuth/records';
import type { VersionEvent } from '@azimuth/records';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { EventConsumer, listEventConsumers } from '../src/buckets/event-consumer';
import type { EventHandler } from '../src/buckets/event-consumer';
import type { MetadataClient } from '../src/metadata/metadata-client';
import { commit, SETTINGS } from './committed-keys';

const BUCKET_ID = '00112233445566778899aabbccddeeff';
const INDEX_GROUPS = ['index-0', 'index-1', 'index-2'];
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const OF = { indexGroups: INDEX_GROUPS, bucketId: BUCKET_ID, name: 'copier' };

let metadata: MemoryMetadataClient;

beforeEach(async () => {
  metadata = await MemoryMetadataClient.create({
    clock: new VirtualClock(),
    random: seededRandom(1),
    settings: { ...SETTINGS, indexGroups: INDEX_GROUPS.length },
  });
});

function groupOf(key: string): string {
  return indexGroupOfSlot(indexSlotOfKey(BUCKET_ID, key), INDEX_GROUPS.length);
}

async function put(key: string): Promise<void> {
  await commit(metadata, groupOf(key), { bucketId: BUCKET_ID, key });
}

async function remove(key: string): Promise<void> {
  const args = { bucketId: BUCKET_ID, key, versioning: 'unversioned', versionId: null } as const;
  await metadata.index(groupOf(key), 'DeleteVersion', { ...args, owner: 'me', precondition: null });
}

async function keysIn(indexGroup: string): Promise<readonly string[]> {
  const list = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 1_000 };
  const { entries } = await metadata.queryIndex(indexGroup, 'ListVersions', list);
  return entries.map(({ key }) => key);
}

/** A consumer that keeps the keys of the bucket, as a replica of it would. */
class KeyCopy implements EventHandler {
  readonly keys = new Set<string>();
  readonly seen: VersionEvent[] = [];
  comparisons = 0;

  handle(events: readonly VersionEvent[]): Promise<void> {
    this.seen.push(...events);
    for (const { event, key } of events) {
      if (event === 'deleted') this.keys.delete(key);
      else this.keys.add(key);
    }
    return Promise.resolve();
  }

  async compareAll(): Promise<void> {
    this.comparisons += 1;
    this.keys.clear();
    for (const keys of await Promise.all(INDEX_GROUPS.map(keysIn))) {
      for (const key of keys) this.keys.add(key);
    }
  }

  async expectEqual(): Promise<void> {
    const all = await Promise.all(INDEX_GROUPS.map(keysIn));
    expect([...this.keys].sort()).toEqual(all.flat().sort());
  }
}

type Call = (group: string, name: string, args: object) => Promise<unknown>;

/** Passes every call to `change`, which decides how and whether it is made. */
function through(change: (call: Call, ...args: Parameters<Call>) => Promise<unknown>) {
  const wrap =
    (call: Call): Call =>
    (...args) =>
      change(call, ...args);
  return {
    index: wrap((group, name, args) => metadata.index(group, name as never, args as never)),
    queryIndex: wrap((group, name, args) =>
      metadata.queryIndex(group, name as never, args as never),
    ),
  } as unknown as Pick<MetadataClient, 'index' | 'queryIndex'>;
}

describe('a consumer of events', () => {
  it('handles every change since it registered, each only once when nothing fails', async () => {
    await put('a');
    const consumer = new EventConsumer(metadata, OF);
    await consumer.register();
    for (const key of KEYS) await put(key);
    await remove('b');
    const copy = new KeyCopy();
    expect(await consumer.catchUp(copy)).toBe(KEYS.length + 1);
    await copy.expectEqual();
    await consumer.register();
    expect(await consumer.catchUp(copy)).toBe(0);
  });

  it.each(Array.from({ length: 20 }, (_, seed) => seed))(
    'misses nothing when calls fail or their responses are lost, seed %i',
    async (seed) => {
      const random = seededRandom(seed);
      const failing = through(async (call, ...args) => {
        if (random.below(6) === 0) throw new StoreError('UNAVAILABLE');
        const response = await call(...args);
        if (random.below(6) === 0) throw new StoreError('OUTCOME_UNKNOWN');
        return response;
      });
      await new EventConsumer(metadata, OF).register();
      const copy = new KeyCopy();
      for (let step = 0; step < 60; step += 1) {
        const key = KEYS[random.below(KEYS.length)]!;
        await (random.below(3) === 0 ? remove(key) : put(key));
        // A new consumer each time, as after a restart of its process.
        if (step % 3 === 0) await new EventConsumer(failing, OF).catchUp(copy).catch(() => 0);
      }
      await new EventConsumer(metadata, OF).catchUp(copy);
      await copy.expectEqual();
    },
  );

  it('is handed a batch again until the handler has finished', async () => {
    const consumer = new EventConsumer(metadata, OF);
    await consumer.register();
    await put('a');
    const copy = new KeyCopy();
    const failure = new Error('the other side is away');
    const failing = { handle: () => Promise.reject(failure), compareAll: () => Promise.resolve() };
    await expect(consumer.catchUp(failing)).rejects.toBe(failure);
    expect(await listEventConsumers(metadata, OF)).toEqual([
      { name: 'copier', waiting: 1, hasMissedEvents: false },
    ]);
    expect(await consumer.catchUp(copy)).toBe(1);
    expect(await listEventConsumers(metadata, OF)).toMatchObject([{ waiting: 0 }]);
  });

  it('goes on in the other index groups while one of them has no leader', async () => {
    const isOut = groupOf('a');
    const others = KEYS.filter((key) => groupOf(key) !== isOut);
    await new EventConsumer(metadata, OF).register();
    for (const key of KEYS) await put(key);
    const partly = through((call, ...args) =>
      args[0] === isOut ? Promise.reject(new StoreError('UNAVAILABLE')) : call(...args),
    );
    const copy = new KeyCopy();
    await expect(new EventConsumer(partly, OF).catchUp(copy)).rejects.toThrow('UNAVAILABLE');
    expect([...copy.keys].sort()).toEqual(others);
  });

  it('compares the bucket once when logs have removed events, then follows again', async () => {
    const REMOVED = 4;
    const cut = through((call, group, name, args) => {
      const { position } = args as { position?: number };
      const isRead = name === 'ReadEvents' && position !== undefined;
      return call(group, name, isRead ? { ...args, position: Math.max(position, REMOVED) } : args);
    });
    const consumer = new EventConsumer(cut, OF);
    await consumer.register();
    const copy = new KeyCopy();
    for (let count = 0; count < REMOVED + 2; count += 1) for (const key of KEYS) await put(key);
    await remove('a');
    await consumer.catchUp(copy);
    expect(copy).toMatchObject({ comparisons: 1, seen: [] });
    await copy.expectEqual();
    await put('a');
    expect(await consumer.catchUp(copy)).toBe(1);
    await copy.expectEqual();
  });

  it('leaves nothing behind, and is told that it is gone', async () => {
    const consumer = new EventConsumer(metadata, OF);
    await consumer.register();
    for (const key of KEYS) await put(key);
    await consumer.remove();
    for (const group of INDEX_GROUPS) {
      expect(await metadata.queryIndex(group, 'GetEventLog', { bucketId: BUCKET_ID })).toBeNull();
    }
    await expect(consumer.catchUp(new KeyCopy())).rejects.toThrow('NOT_FOUND');
  });
});
