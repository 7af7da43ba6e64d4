import { seededRandom, StoreError } from '@azimuth/common';
import { indexGroupOfKey, isListenerConsumer } from '@azimuth/records';
import { MemoryMetadataClient, VirtualClock } from '@azimuth/testkit';

import { abandonedConsumersJob } from '../src/buckets/abandoned-consumers';
import { EventTails } from '../src/buckets/event-tails';
import { commit, SETTINGS } from './committed-keys';

const BUCKET = { bucketId: '00112233445566778899aabbccddeeff', owner: 'me' };
const { bucketId } = BUCKET;
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const { signal } = new AbortController();

let clock: VirtualClock;
let metadata: MemoryMetadataClient;

beforeEach(async () => {
  clock = new VirtualClock();
  const settings = { ...SETTINGS, indexGroups: 2 };
  metadata = await MemoryMetadataClient.create({ clock, random: seededRandom(1), settings });
});

const pass = (seconds: number) => clock.runUntil(clock.monotonicMs() + seconds * 1_000);
const gateway = () => new EventTails({ metadata, view: metadata.view, clock });
const logOf = (group = 'index-0') => metadata.queryIndex(group, 'GetEventLog', { bucketId });

async function put(...keys: readonly string[]): Promise<void> {
  for (const key of keys)
    await commit(metadata, indexGroupOfKey({ bucketId, key }, 2), { bucketId, key });
}

/** Starts a listener. While `stall` is set, it reads nothing. */
async function listen(tails = gateway()) {
  const listener = { keys: [] as string[], stall: Promise.resolve(), error: null as unknown };
  void (async () => {
    for await (const batch of tails.follow(BUCKET, metadata, signal)) {
      listener.keys.push(...batch.map(({ key }) => key));
      await listener.stall;
    }
  })().catch((error: unknown) => (listener.error = error));
  await pass(0);
  return listener;
}

it('T2: a listener gets each change after its start once, over many periods', async () => {
  const early = await listen();
  await put('early');
  const late = await listen();
  const keys = Array.from({ length: 450 }, (_, index) => `key-${index}`);
  for (let at = 0; at < keys.length; at += 150) {
    await put(...keys.slice(at, at + 150));
    await pass(15);
  }
  expect(late.keys.toSorted()).toEqual(keys.toSorted());
  expect(early.keys).toHaveLength(keys.length + 1);
});

it('T1: listeners of many gateways share two consumers, and a stalled one holds no log', async () => {
  const stalled = await listen();
  for (let count = 0; count < 40; count += 1) await listen();
  stalled.stall = clock.sleep(30_000);
  await pass(1);
  await put(...KEYS);
  await pass(25);
  const log = await logOf();
  expect([log?.consumers.length, log?.first]).toEqual([2, log?.next]);
  await pass(5);
  expect(stalled).toMatchObject({ keys: [], error: { code: 'UNAVAILABLE' } });
});

it('T1: listeners that leave at once do not fill the bucket with consumers', async () => {
  for (let count = 0; count < 5; count += 1) {
    await gateway().follow(BUCKET, metadata, signal).next();
    await pass(10);
  }
  expect((await logOf())?.consumers).toHaveLength(2);
});

it('T3: the sweep leaves a live listener alone, and nothing of a dead one', async () => {
  const sweep = abandonedConsumersJob({ metadata, view: metadata.view }, ({ name }) =>
    isListenerConsumer(name),
  );
  const sweepTwice = async (): Promise<void> => {
    await sweep(signal);
    await pass(30);
    await sweep(signal);
  };
  const listener = await listen();
  await sweepTwice();
  await put(...KEYS);
  await pass(1);
  expect(listener.keys.toSorted()).toEqual(KEYS);
  listener.stall = clock.sleep(33_000);
  await pass(1);
  await sweepTwice();
  expect([await logOf('index-0'), await logOf('index-1')]).toEqual([null, null]);

  // A new listener starts a new log, in which the stalled one's positions are invalid (T2).
  await listen();
  await put(...KEYS, ...KEYS);
  const revived = await listen();
  await pass(3);
  expect([listener.error, revived.error]).toMatchObject([{ code: 'UNAVAILABLE' }, null]);
});

it('T2: a listener outlasts a group without a leader', async () => {
  const listener = await listen();
  const { queryIndex } = metadata;
  metadata.queryIndex = (group, ...rest) =>
    group === 'index-0'
      ? Promise.reject(new StoreError('UNAVAILABLE'))
      : queryIndex(group, ...rest);
  await put(...KEYS);
  await pass(25);
  expect(listener.keys).not.toHaveLength(0);
  metadata.queryIndex = queryIndex;
  await pass(1);
  expect(listener.keys.toSorted()).toEqual(KEYS);
});

it('T4: idle listeners cost no more queries than one', async () => {
  const tails = gateway();
  for (let count = 0; count < 10; count += 1) await listen(tails);
  const queries = jest.spyOn(metadata, 'queryIndex');
  await pass(1);
  expect(queries).toHaveBeenCalledTimes(8);
});
