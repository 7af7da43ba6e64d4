import type { VersionEvent, VersionHead } from '@azimuth/records';
import fc from 'fast-check';

import { countersOf } from '../../src/counters';
import { CheckedStore } from '../../src/engine/checked-store';
import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { CONSUMERS_MAX, EventLog } from '../../src/index-group/event-log';
import { addressOf } from '../../src/index-group/index-state';
import { plainLogTime } from '../../src/log-time';
import { BUCKET_ID, draftOf, IndexDriver, inlineData } from '../index-fixture';

const VERSIONINGS = ['unversioned', 'suspended', 'enabled'] as const;
const KEYS = ['a', 'b/1', 'ü'] as const;

let driver: IndexDriver;

beforeEach(async () => {
  driver = await IndexDriver.open();
});

async function run(name: string, args: object): Promise<unknown> {
  const response = await driver.run(name, { bucketId: BUCKET_ID, ...args });
  return response.ok ? response.result : response.code;
}

function put(key: string, versioning = 'enabled'): Promise<unknown> {
  const draft = draftOf(key, 1, 'e');
  return run('CommitVersion', {
    key,
    versioning,
    draft,
    data: inlineData('x'),
    precondition: null,
  });
}

function remove(key: string, versionId: string | null, versioning = 'enabled'): Promise<unknown> {
  return run('DeleteVersion', { key, versioning, versionId, owner: 'me', precondition: null });
}

function follow(consumer: string, isActive = true): Promise<unknown> {
  return run('SetEventConsumer', { consumer, isActive });
}

function events(position = 0): Promise<readonly VersionEvent[]> {
  return driver.query('ReadEvents', { bucketId: BUCKET_ID, position, limit: 1_000 });
}

/** Rebuilds a bucket's versions from its event log, as a map from version to sequence. */
function replayed(log: readonly VersionEvent[]): ReadonlyMap<string, number> {
  const versions = new Map<string, number>();
  for (const { event, key, versionId, sequence } of log) {
    const name = `${key} ${versionId}`;
    if (event === 'deleted') versions.delete(name);
    else versions.set(name, sequence);
  }
  return versions;
}

describe('the event log of a bucket', () => {
  it('is not there without a consumer, and has nothing from before the first one', async () => {
    await put('a');
    expect(await events()).toEqual([]);
    expect(await driver.query('ListEventLogs', { after: null, limit: 10 })).toEqual([]);
    await follow('copier');
    await put('b');
    expect(await events()).toMatchObject([{ position: 0, event: 'created', key: 'b' }]);
  });

  it('names each change of a version once, in order', async () => {
    await follow('copier');
    const { versionId } = (await put('a')) as { versionId: string };
    await run('UpdateVersion', { key: 'a', versionId: null, tags: { team: 'blue' } });
    await run('UpdateVersion', { key: 'a', versionId, acl: 'private' });
    await remove('a', null);
    await remove('a', versionId);
    await remove('a', versionId);
    const log = await events();
    expect(log.map(({ event }) => event)).toEqual([
      ...['created', 'tags-changed', 'acl-changed', 'marker-created', 'deleted'],
    ]);
    expect(log.map(({ position }) => position)).toEqual([0, 1, 2, 3, 4]);
  });

  it('leads whoever replays it to the versions that the bucket has', async () => {
    const step = fc.record({
      key: fc.constantFrom(...KEYS),
      versioning: fc.constantFrom(...VERSIONINGS),
      action: fc.constantFrom('put', 'put', 'delete', 'delete-oldest', 'restart'),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 40 }), async (steps) => {
        const store = new MemoryKeyValueStore();
        driver = await IndexDriver.open(store);
        await follow('copier');
        const list = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 1_000 };
        for (const { key, versioning, action } of steps) {
          if (action === 'put') await put(key, versioning);
          else if (action === 'delete') await remove(key, null, versioning);
          else if (action === 'restart') driver = await IndexDriver.open(store);
          else {
            const { entries } = await driver.query('ListVersions', { ...list, prefix: key });
            const oldest = entries.at(-1);
            if (oldest !== undefined) await remove(key, oldest.versionId, versioning);
          }
        }
        const { entries } = await driver.query('ListVersions', list);
        const names = entries.map(({ key, versionId }) => `${key} ${versionId}`);
        expect([...replayed(await events()).keys()].sort()).toEqual(names.sort());
      }),
      { numRuns: 60, endOnFailure: true },
    );
  });

  it('keeps an event until every consumer has handled it', async () => {
    await follow('copier');
    await follow('notifier');
    for (const key of KEYS) await put(key);
    const advance = (consumer: string, position: number): Promise<unknown> =>
      run('AdvanceEventConsumer', { consumer, position });
    expect(await advance('copier', 3)).toEqual({ next: 3 });
    expect(await events()).toHaveLength(3);
    expect(await advance('notifier', 2)).toEqual({ next: 3 });
    expect(await advance('notifier', 1)).toEqual({ next: 3 });
    expect(await events()).toHaveLength(1);
    expect(await advance('notifier', 4)).toBe('INVALID_ARGUMENT');
    expect(await advance('nobody', 1)).toBe('NOT_FOUND');
    expect(await follow('notifier', false)).toEqual({ leftover: 0 });
    expect(await follow('copier', false)).toEqual({ leftover: 0 });
    expect(await driver.query('ListEventLogs', { after: null, limit: 10 })).toEqual([]);
  });

  it('has a limited number of consumers', async () => {
    for (let count = 0; count < CONSUMERS_MAX; count += 1) await follow(`consumer ${count}`);
    expect(await follow('one more')).toBe('INVALID_ARGUMENT');
    expect(await follow('consumer 0')).toEqual({ leftover: 0 });
  });
});

describe('a log that nobody reads', () => {
  let records: CheckedStore;
  let index = 0;

  beforeEach(() => {
    records = new CheckedStore(new MemoryKeyValueStore());
  });

  async function append(log: EventLog, bucketId: string, count: number): Promise<void> {
    const at = addressOf({ bucketId, key: 'a' });
    for (let n = 0; n < count; n += 1) {
      index += 1;
      log.append('created', at, { versionId: 'null', sequence: index } as VersionHead, {
        index,
        ...plainLogTime(index),
      });
    }
    await records.write();
  }

  async function positions(log: EventLog, bucketId: string): Promise<readonly number[]> {
    return (await log.read(bucketId, 0, 100)).map(({ position }) => position);
  }

  it('drops its oldest events, and shows the consumer that it has missed some', async () => {
    const log = new EventLog(records, countersOf([]), { perBucket: 3, perGroup: 100 });
    log.setConsumer({ bucketId: BUCKET_ID, consumer: 'slow', isActive: true });
    await append(log, BUCKET_ID, 5);
    expect(await positions(log, BUCKET_ID)).toEqual([2, 3, 4]);
    const consumers = [{ name: 'slow', position: 0 }];
    expect(log.find(BUCKET_ID)).toEqual({ bucketId: BUCKET_ID, first: 2, next: 5, consumers });
  });

  it('takes only the share of its account, and no events from other logs', async () => {
    const [still, other] = ['f'.repeat(32), 'e'.repeat(32)];
    const limits = { perBucket: 100, perGroup: 40 };
    const log = new EventLog(records, countersOf([]), limits);
    for (const bucketId of [still, BUCKET_ID])
      log.setConsumer({ bucketId, consumer: 'slow', isActive: true, owner: 'hostile' });
    log.setConsumer({ bucketId: other, consumer: 'slow', isActive: true, owner: 'honest' });
    await append(log, still, 4);
    await append(log, BUCKET_ID, 50);
    expect(await positions(log, still)).toEqual([0, 1, 2, 3]);
    expect((await positions(log, BUCKET_ID)).length).toBeLessThanOrEqual(6);
    expect((await positions(log, BUCKET_ID)).at(-1)).toBe(49);
    const again = new EventLog(records, countersOf([]), limits);
    await again.load();
    await append(again, BUCKET_ID, 50);
    expect((await positions(again, BUCKET_ID)).length).toBeLessThanOrEqual(6);
    await append(again, other, 10);
    expect(await positions(again, other)).toHaveLength(10);
  });

  it('counts an event by its size', async () => {
    const log = new EventLog(records, countersOf([]), { perBucket: 100, perGroup: 200 });
    log.setConsumer({
      bucketId: BUCKET_ID,
      consumer: 'notify:slow',
      isActive: true,
      owner: 'hostile',
    });
    const at = addressOf({ bucketId: BUCKET_ID, key: 'k'.repeat(1_000) });
    for (let index = 1; index <= 60; index += 1)
      log.notice('absent-key-deleted', at, {}, { index, ...plainLogTime(index) });
    await records.write();
    expect((await positions(log, BUCKET_ID)).length).toBeLessThanOrEqual(200 / 4 / 5);
  });

  it('is removed in steps after its last consumer has left', async () => {
    const log = new EventLog(records, countersOf([]));
    log.setConsumer({ bucketId: BUCKET_ID, consumer: 'gone', isActive: true });
    await append(log, BUCKET_ID, 2_500);
    const steps = [1, 2, 3].map(() =>
      log.setConsumer({ bucketId: BUCKET_ID, consumer: 'gone', isActive: false }),
    );
    expect(steps.map(({ leftover }) => leftover)).toEqual([1_500, 500, 0]);
    expect(log.find(BUCKET_ID)).toBeNull();
  });
});
