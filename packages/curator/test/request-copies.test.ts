import { EventConsumer } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { CopyRequests, ReplicationState, VersionEvent } from '@azimuth/records';
import type { ReplicationConfiguration, ReplicationRule } from '@azimuth/s3-protocol';

import { measureReplication } from '../src/buckets/measure-replication';
import { BUCKET, runTimeSlices, ScanStory } from './scan-story';

const { bucketId } = BUCKET;
const CONSUMER = 'replication:copy';
const REPLICA = { region: 'two', versionId: 'x', sequence: 1, lastModifiedMs: 1 };

function rule(id: string, prefix: string, more: Partial<ReplicationRule> = {}): ReplicationRule {
  return {
    id,
    isEnabled: true,
    priority: 1,
    prefix,
    tags: {},
    destination: { bucket: 'copy' },
    copiesDeleteMarkers: false,
    ...more,
  };
}

async function begin(rules: readonly ReplicationRule[] = [rule('r', '')]): Promise<ScanStory> {
  const story = await ScanStory.begin();
  const configuration: ReplicationConfiguration = { role: 'r', rules };
  await story.metadata.root('SetBucketConfiguration', {
    name: BUCKET.bucket,
    bucketId,
    configuration: 'replication',
    document: JSON.stringify(configuration),
  });
  for (const group of ['index-0', 'index-1', 'index-2']) {
    const consumer = { bucketId, consumer: CONSUMER, isActive: true };
    await story.metadata.index(group, 'SetEventConsumer', consumer);
  }
  return story;
}

function state(status: ReplicationState['status'], destination = 'copy') {
  return { replication: { [destination]: { rule: 'old', status } } };
}

async function statesOf(story: ScanStory, key: string): Promise<(string | undefined)[]> {
  const heads = await story.heads(key);
  return heads.map(({ replication }) => replication?.['copy']?.status);
}

async function requestsFor(story: ScanStory, key: string): Promise<readonly string[]> {
  const query = { bucketId, position: 0, limit: 1_000 };
  const events = await story.metadata.queryIndex(story.groupOf(key), 'ReadEvents', query);
  const isRequest = (event: VersionEvent): boolean =>
    event.key === key && event.event === 'copy-requested';
  return events.filter(isRequest).map(({ versionId }) => versionId);
}

describe('scans that request copies', () => {
  it('backfill takes the versions that a rule matches and that have no state', async () => {
    const story = await begin([rule('r', 'a'), rule('tagged', '', { tags: { copy: 'yes' } })]);
    await story.put('a/old');
    await story.put('a/null', 'suspended');
    await story.put('a/other-copy', 'enabled', state('COMPLETED', 'elsewhere'));
    await story.put('a/copied', 'enabled', state('COMPLETED'));
    await story.put('a/failed', 'enabled', state('FAILED'));
    await story.put('a/deleted');
    await story.delete('a/deleted', null);
    await story.put('b/no-rule');
    await story.put('b/tagged', 'enabled', { tags: { copy: 'yes' } });
    const result = await story.finish<CopyRequests>('replication-backfill');
    expect(result).toEqual({ versions: 5, bytes: 5 });
    for (const [key, states] of [
      ['a/old', ['PENDING']],
      ['a/null', ['PENDING']],
      ['a/other-copy', ['PENDING']],
      ['a/copied', ['COMPLETED']],
      ['a/failed', ['FAILED']],
      // The rule does not copy delete markers.
      ['a/deleted', [undefined, 'PENDING']],
      ['b/no-rule', [undefined]],
      ['b/tagged', ['PENDING']],
    ] as const) {
      expect([key, await statesOf(story, key)]).toEqual([key, states]);
    }
    expect(await story.finish('replication-backfill')).toEqual({ versions: 0, bytes: 0 });
  });

  it('R-7: backfill does not copy replicas', async () => {
    const story = await begin();
    const versionId = await story.put('other');
    await story.put('replica', 'enabled', { replica: { ...REPLICA, versionId } });
    expect(await story.finish('replication-backfill')).toMatchObject({ versions: 1 });
  });

  it('R-11: retry requeues the copies that failed, where a rule still wants them', async () => {
    const story = await begin();
    await story.put('failed', 'enabled', state('FAILED'));
    await story.put('done', 'enabled', state('COMPLETED'));
    await story.put('former', 'enabled', state('FAILED', 'former'));
    expect(await story.finish('replication-retry')).toEqual({ versions: 1, bytes: 1 });
    expect((await story.heads('failed'))[0]).toMatchObject(state('PENDING'));
    expect((await story.heads('former'))[0]).toMatchObject(state('FAILED', 'former'));
  });

  it.each([2, 3, 4, 20])(
    'the oldest of %d versions of a key comes first, also over several pages',
    async (count) => {
      const story = await begin();
      for (const key of ['a', 'b', 'bb', 'c']) await story.put(key, 'enabled', state('PENDING'));
      const written = await story.heads('b');
      for (let version = 1; version < count; version += 1) {
        await story.put('b', 'enabled', state('PENDING'));
      }
      const versions = (await story.heads('b')).map(({ versionId }) => versionId).reverse();
      expect(versions[0]).toBe(written[0]!.versionId);
      expect(await story.finish('replication-pending')).toMatchObject({ versions: count + 3 });
      expect(await requestsFor(story, 'b')).toEqual(versions);
    },
  );

  it('waits while a worker has many events to handle, and continues later', async () => {
    const story = await begin();
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await story.put(key);
    await story.begin('replication-backfill');
    const waiting = 10_001;
    const context = story.context();
    const busy = {
      ...context,
      metadata: Object.create(context.metadata, {
        queryIndex: {
          value: (
            group: string,
            name: 'GetEventLog' | 'CountVersions',
            args: { readonly bucketId: string },
          ) => {
            if (name !== 'GetEventLog') return context.metadata.queryIndex(group, name, args);
            const consumers = [{ name: CONSUMER, position: 5 }];
            return Promise.resolve({ bucketId, first: 5, next: 5 + waiting, consumers });
          },
        },
      }) as typeof context.metadata,
    };
    await runTimeSlices(busy);
    expect(await story.scan('replication-backfill')).toMatchObject({ afterKey: null });
    expect(await story.finish('replication-backfill')).toMatchObject({ versions: 6 });
  });

  it('a scan that is requested while it runs begins again after its end', async () => {
    const story = await begin();
    for (const key of ['a', 'b', 'c', 'd']) await story.put(key, 'enabled', state('PENDING'));
    await story.begin('replication-pending');
    story.beforePage = () => story.endTimeSlice();
    await runTimeSlices(story.context());
    const { afterKey } = (await story.scan('replication-pending'))!;
    expect(afterKey).not.toBeNull();
    expect(await story.finish('replication-pending')).toBeDefined();
    expect(await requestsFor(story, 'a')).toHaveLength(2);
    expect(await requestsFor(story, 'd')).toHaveLength(2);
  });

  it('requeues every version at least once when curators die', async () => {
    const story = await begin();
    const keys = Array.from({ length: 30 }, (_, index) => `k${index}`);
    for (const key of keys) await story.put(key);
    let pages = 0;
    story.beforePage = () => {
      pages += 1;
      return pages % 7 === 0 ? Promise.reject(new StoreError('UNAVAILABLE')) : story.endTimeSlice();
    };
    await story.finish('replication-backfill');
    for (const key of keys) expect(await statesOf(story, key)).toEqual(['PENDING']);
  });
});

it('R-13: each rule has metrics, also while no replication worker runs', async () => {
  const story = await begin([rule('old', 'a'), rule('idle', 'b')]);
  for (const status of ['PENDING', 'PENDING', 'FAILED', 'COMPLETED'] as const) {
    await story.put('a', 'enabled', state(status));
  }
  await story.endTimeSlice();
  const context = story.context();
  await measureReplication(context, [...context.view.buckets()]);
  const gauges = Object.entries(context.metrics.replication).map(async ([name, gauge]) => [
    name,
    (await gauge.get()).values.map(({ labels, value }) => `${labels.rule} ${value}`),
  ]);
  expect(Object.fromEntries(await Promise.all(gauges))).toEqual({
    pendingOperations: ['old 2', 'idle 0'],
    pendingBytes: ['old 2', 'idle 0'],
    failedOperations: ['old 1', 'idle 0'],
    secondsBehind: ['old 60', 'idle 0'],
  });
});

it('R-13: an idle bucket is not queried for its backlog again, until it changes', async () => {
  const story = await begin([rule('old', 'a')]);
  const indexGroups = ['index-0', 'index-1', 'index-2'];
  const source = { indexGroups, bucketId: BUCKET.bucketId, name: 'replication:other' };
  await new EventConsumer(story.metadata, source).register();
  const context = story.context();
  const measure = () => measureReplication(context, [...context.view.buckets()]);
  await measure();
  const queries = jest.spyOn(story.metadata, 'queryIndex');
  await measure();
  expect(new Set(queries.mock.calls.map(([, name]) => name))).toEqual(new Set(['ListEventLogs']));
  await story.put('a', 'enabled', state('PENDING'));
  await measure();
  const { values } = await context.metrics.replication.pendingOperations.get();
  expect(values).toMatchObject([{ value: 1 }]);
});
