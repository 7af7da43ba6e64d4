/** The rules of docs/operations/rewind.md, on the real state machines, operations and jobs. */
import { lockEndOfKey } from '@azimuth/cluster-client';
import type { HistoryPosition } from '@azimuth/records';
import { HELD_UNTIL_MS } from '@azimuth/s3-protocol';

import { encodeVersionId } from '../../packages/catalog/src/index-group/versions/version-id';
import { BUCKET, DAY_MS, RewindStory } from './rewind-story';

const bucket = BUCKET.name;
const { bucketId } = BUCKET;
const iso = (timeMs: number): string => new Date(timeMs).toISOString();

async function deleteBucket({ metadata }: RewindStory): Promise<void> {
  const { mark } = await metadata.root('MarkBucketDeleting', { ...BUCKET, isDeleting: true });
  for (const group of ['index-0', 'index-1'])
    await metadata.index(group, 'FenceBucket', { bucketId, isFenced: true, mark });
  await metadata.root('RemoveBucket', { ...BUCKET, mark });
}

/** A bucket without versioning and with a window of two days, whose object `cat` was deleted. */
async function withKeptObject() {
  const story = await RewindStory.begin('unversioned');
  await story.call('SetDefaultRecoveryWindow', { days: 2 });
  const { blobId } = await story.put('cat', 'old');
  const goodMs = story.mark();
  await story.delete('cat');
  return { story, goodMs, isKept: async () => (await story.referenced([blobId])).length > 0 };
}

describe('a rewind (V-30)', () => {
  it.each([
    ['2027-01-15T08:00:00', /no zone/],
    ['2027-02-30T08:00:00Z', /ISO 8601/],
    ['2031-01-01T00:00:00Z', /in the future/],
    ['2020-01-01T00:00:00+01:00', /before the creation/],
  ])('refuses the time %s', async (to, reason) => {
    const story = await RewindStory.begin('enabled');
    for (const name of ['PreviewRewind', 'RewindBucket'] as const)
      await expect(story.call(name, { bucket, to })).rejects.toThrow(reason);
    expect(await story.call('GetRewind', { bucket })).toBeNull();
  });

  it('refuses a bucket without history, and a time before its window began', async () => {
    const story = await RewindStory.begin('unversioned');
    await story.put('cat', 'first');
    const firstMs = story.mark();
    await story.put('cat', 'second');
    await expect(story.beginRewind(firstMs)).rejects.toThrow(/neither versioning nor/);
    await story.setWindow(1);
    await expect(story.beginRewind(firstMs)).rejects.toThrow(/has no record/);
  });

  it('names what is gone, and warns once its tombstone has expired', async () => {
    const story = await RewindStory.begin('enabled');
    const { versionId } = await story.put('cat', 'old');
    const to = iso(story.mark());
    await story.delete('cat', versionId);
    const removedMs = story.mark();
    expect(await story.call('PreviewRewind', { bucket, to })).toMatchObject({
      named: [{ key: 'cat', action: 'gone' }],
      exactSinceMs: null,
    });
    story.nowMs += 31 * DAY_MS;
    await story.put('cat', 'new');
    expect(await story.call('PreviewRewind', { bucket, to })).toMatchObject({
      exactSinceMs: removedMs,
    });
  });

  it('keeps the attributes, gives the default retention, and asks for copies and events', async () => {
    const story = await RewindStory.begin('enabled');
    const attributes = { storageClass: 'STANDARD_IA', tags: { a: 'b' }, userMetadata: { c: 'd' } };
    await story.put('cat', 'old', { ...attributes, legalHold: { east: 1 } });
    await story.put('ice', 'old', { storageClass: 'GLACIER' });
    const goodMs = story.mark();
    await story.put('cat', 'bad');
    await story.put('ice', 'bad');
    const rules = [
      { id: 'all', isEnabled: true, prefix: '', tags: {}, destination: { bucket: 'copy' } },
    ];
    const lock = { rule: { mode: 'COMPLIANCE', unit: 'Days', count: 1 } };
    for (const [configuration, value] of Object.entries({
      replication: { rules },
      'object-lock': lock,
    }))
      await story.metadata.root('SetBucketConfiguration', {
        ...BUCKET,
        configuration,
        document: JSON.stringify(value),
      });
    expect(await story.call('PreviewRewind', { bucket, to: iso(goodMs) })).toMatchObject({
      retention: { mode: 'COMPLIANCE', periodMs: DAY_MS },
    });
    const group = story.groupOf('cat');
    await story.metadata.index(group, 'SetEventConsumer', {
      bucketId,
      consumer: 'me',
      isActive: true,
    });
    await story.rewind(goodMs);
    const { head } = (await story.find('cat'))!;
    expect(head).toMatchObject({
      ...attributes,
      etag: 'old',
      retention: { mode: 'COMPLIANCE' },
      replication: { copy: { status: 'PENDING' } },
    });
    expect(head.legalHold).toBeUndefined();
    const events = await story.metadata.queryIndex(group, 'ReadEvents', {
      bucketId,
      position: 0,
      limit: 9,
    });
    expect((await story.find('ice'))?.head).toMatchObject({ etag: 'old', storageClass: 'GLACIER' });
    expect(events.filter(({ key }) => key === 'cat')).toMatchObject([
      { event: 'created', versionId: head.versionId },
    ]);
    story.mark();
    expect(await story.rewind(goodMs)).toMatchObject({ keep: 2, restore: 0 });
  });

  it('goes by the arrival of a replica, so a backdated one does not change history', async () => {
    const story = await RewindStory.begin('enabled');
    await story.put('cat', 'good');
    story.nowMs += 10;
    const goodMs = story.mark();
    const lastModifiedMs = goodMs - 5;
    const replica = {
      region: 'west',
      versionId: encodeVersionId(lastModifiedMs, 1),
      sequence: 0,
      lastModifiedMs,
    };
    await story.put('cat', 'forged', { replica });
    await story.rewind(goodMs);
    expect((await story.find('cat'))?.head.etag).toBe('good');
  });

  it('covers many pages once, can be cancelled, and runs alone', async () => {
    const story = await RewindStory.begin('enabled');
    const emptyMs = story.mark();
    for (let number = 0; number < 2_500; number += 1) await story.put(`key ${number}`, 'new');
    story.mark();
    await story.beginRewind(emptyMs);
    await expect(story.beginRewind(emptyMs, 'other')).rejects.toThrow('ALREADY_EXISTS');
    story.beforeCommand = async (name) =>
      name === 'SaveBucketScan' && story.call('CancelRewind', { bucket });
    expect(await story.runRewind()).toMatchObject({ stopped: 'cancelled' });
    story.beforeCommand = () => Promise.resolve();
    story.mark();
    const { keep, remove } = await story.rewind(emptyMs);
    expect([keep + remove, keep > 0, remove > 0]).toEqual([2_500, true, true]);
  });
});

describe('a key with thousands of removed versions', () => {
  async function withRemoved(order: (ids: string[]) => string[]) {
    const story = await RewindStory.begin('enabled');
    await story.put('cat', 'good');
    const goodMs = story.mark();
    const ids: string[] = [];
    while (ids.length < 2_050) ids.push((await story.delete('cat')).versionId!);
    for (const versionId of order(ids)) await story.delete('cat', versionId);
    story.nowMs += DAY_MS;
    return { story, goodMs };
  }

  it('is read with a jump, when the oldest went first', async () => {
    const { story } = await withRemoved((ids) => ids);
    expect(await story.findAt('cat', story.nowMs)).toMatchObject({ head: { etag: 'good' } });
  });

  it('otherwise costs a client an error, and not the leader its time, and stops no rewind', async () => {
    const { story, goodMs } = await withRemoved((ids) => ids.reverse());
    await expect(story.findAt('cat', story.nowMs)).rejects.toThrow('at most 2000 versions');
    expect(await story.rewind(goodMs)).toMatchObject({ keep: 1, written: 0 });
  });

  it('keeps a write that comes during the rewind', async () => {
    const { story, goodMs } = await withRemoved((ids) => ids.reverse());
    await story.beginRewind(goodMs);
    story.mark();
    await story.put('cat', 'later');
    expect(await story.runRewind()).toMatchObject({ restore: 0, written: 1 });
    expect(await story.find('cat')).toMatchObject({ head: { etag: 'later' } });
  });
});

it.each([
  ['exists', false],
  ['is kept', true],
])('a burst on one key is planned in short queries, when its old version %s', async (_, isKept) => {
  const story = await RewindStory.begin('enabled');
  await story.setWindow(1);
  const old = await story.put('cat', 'good');
  for (const key of ['ant', 'dog']) await story.put(key, 'good');
  const toMs = story.mark();
  for (const key of ['ant', 'dog']) await story.put(key, 'bad');
  for (let count = 0; count < 10_500; count += 1) {
    const { versionId } = await story.delete('cat');
    if (count % 3 === 1) await story.delete('cat', versionId);
  }
  if (isKept) await story.delete('cat', old.versionId);
  const query = { bucketId, prefix: 'cat', afterKey: null, toMs, rewindMs: null };
  const plan = (from?: HistoryPosition) =>
    story.metadata.queryIndex(story.groupOf('cat'), 'PlanRewind', { ...query, from });
  expect(await plan((await plan()).next)).toMatchObject({ steps: [], next: { key: 'cat' } });

  expect(await story.rewind(toMs)).toMatchObject({ restore: 3, remove: 0, gone: 0 });
  expect(await story.find('cat')).toMatchObject({ head: { etag: 'good' } });
});

describe('a recovery window (V-31)', () => {
  it('ends after its days, as they are set now, but not during a rewind', async () => {
    const { story, goodMs, isKept } = await withKeptObject();
    story.nowMs += 2 * DAY_MS - 1;
    await story.expire();
    await story.setWindow(3);
    story.nowMs += DAY_MS;
    await story.expire();
    await story.beginRewind(goodMs);
    story.nowMs += DAY_MS;
    await story.expire();
    expect(await isKept()).toBe(true);
    await story.call('CancelRewind', { bucket });
    await story.expire();
    expect([await isKept(), await story.findAt('cat', goodMs)]).toEqual([false, 'gone']);
  });

  it('gets shorter only with consent', async () => {
    const { story } = await withKeptObject();
    await expect(story.call('SetDefaultRecoveryWindow', { days: 1 })).rejects.toThrow('--yes');
    await expect(story.call('SetRecoveryWindow', { bucket, days: 0 })).rejects.toThrow('--yes');
    await story.call('SetRecoveryWindow', { bucket, days: 9 });
    await expect(story.call('SetRecoveryWindow', { bucket, days: null })).rejects.toThrow('--yes');
  });

  it('brings a deleted bucket back, under another name when its own is taken', async () => {
    const { story, goodMs } = await withKeptObject();
    await deleteBucket(story);
    const squatter = { name: bucket, bucketId: 'e'.repeat(32), owner: 'thief', configurations: {} };
    await story.metadata.root('CreateBucket', { ...squatter, versioning: 'enabled' });
    await story.expire();
    await expect(story.call('UndeleteBucket', { bucket })).rejects.toThrow('--as');
    await story.call('UndeleteBucket', { bucket, as: 'back' });
    expect(story.metadata.view.knownBucket('back')).toMatchObject({ bucketId, firstName: bucket });
    const preview = await story.call('PreviewRewind', { bucket: 'back', to: iso(goodMs) });
    expect(preview).toMatchObject({ restore: 1, restoredBytes: 10 });
  });

  it('passes to a bucket that the owner makes again under the same name', async () => {
    const { story } = await withKeptObject();
    await story.setWindow(90);
    await deleteBucket(story);
    const again = { name: bucket, bucketId: 'e'.repeat(32), owner: 'me', configurations: {} };
    await story.metadata.root('CreateBucket', { ...again, versioning: 'unversioned' });
    expect(story.bucket.windowDays).toBe(90);
  });

  it('lets a deleted bucket go with all that it kept', async () => {
    const { story, isKept } = await withKeptObject();
    await deleteBucket(story);
    const { buckets } = await story.call('ListRecoveryWindows', {});
    expect(buckets).toMatchObject([
      { bucket, deletedMs: story.nowMs, kept: { versions: 1, bytes: 10 } },
    ]);
    story.nowMs += 2 * DAY_MS;
    await story.expire();
    expect(await isKept()).toBe(false);
    await expect(story.call('UndeleteBucket', { bucket })).rejects.toThrow('BUCKET_NOT_FOUND');
  });

  it('purges one key, and leaves an entry in the trail', async () => {
    const { story, goodMs, isKept } = await withKeptObject();
    await story.put('cats', 'other');
    await story.delete('cats');
    expect(await story.call('PurgeKey', { bucket, key: 'cat' })).toMatchObject({
      versions: 1,
      hasVersions: false,
    });
    expect([await isKept(), await story.findAt('cat', goodMs)]).toEqual([false, 'gone']);
    const { entries } = await story.metadata.queryIndex(story.groupOf('cat'), 'ReadLockTrail', {
      position: 0,
      limit: 9,
    });
    expect(entries.map(({ decision }): unknown => JSON.parse(decision))).toMatchObject([
      { action: 'purge', key: 'cat' },
    ]);
    expect(await story.call('VerifyLockTrail', {})).toMatchObject({ problems: 0 });
  });

  it('holds the KMS key of what it keeps', async () => {
    const story = await RewindStory.begin('unversioned');
    const lockEnd = () =>
      lockEndOfKey({ metadata: story.metadata, view: story.metadata.view }, 'arn');
    await story.setWindow(1);
    await story.put('cat', 'old', {
      encryption: { mode: 'SSE-KMS', wrappedKey: 'w', keyArn: 'arn' },
    });
    await story.delete('cat');
    expect(await lockEnd()).toBe(HELD_UNTIL_MS);
    story.nowMs += DAY_MS;
    await story.expire();
    expect(await lockEnd()).toBe(0);
  });

  it('keeps both bodies of a replica that came again after its deletion', async () => {
    const story = await RewindStory.begin('enabled');
    await story.setWindow(1);
    const versionId = encodeVersionId(story.nowMs, 1);
    const replica = {
      region: 'west',
      versionId,
      sequence: 0,
      lastModifiedMs: story.nowMs,
      isRepair: true,
    } as const;
    const first = await story.put('cat', 'e', { replica });
    await story.delete('cat', versionId);
    const second = await story.put('cat', 'e', { replica });
    story.nowMs += DAY_MS;
    await story.expire();
    expect(await story.referenced([first.blobId, second.blobId])).toEqual([second.blobId]);
    expect((await story.find('cat'))?.body?.blobs).toMatchObject([{ blobId: second.blobId }]);
  });
});

it('the history tells when each access key began to overwrite and delete', async () => {
  const story = await RewindStory.begin('enabled');
  const { versionId } = await story.put('cat', 'first');
  await story.put('dog', 'first');
  story.nowMs += 3_600_000;
  const firstMs = story.mark();
  await story.put('cat', 'second');
  story.nowMs += 3_600_000;
  const attackMs = story.mark();
  await story.put('cat', 'bad', {}, 'AKTHIEF');
  await story.delete('dog', null, 'AKTHIEF');
  await story.delete('cat', versionId, 'AKTHIEF');
  const { authors, changes } = await story.call('GetBucketHistory', { bucket });
  expect(authors).toMatchObject([
    { author: 'AKAPP', firstMs: firstMs + 1, overwrites: 1, deletes: 0, versionDeletes: 0 },
    { author: 'AKTHIEF', firstMs: attackMs + 1, overwrites: 1, deletes: 1, versionDeletes: 1 },
  ]);
  expect(changes.map(({ step }) => step)).toEqual([20, 40]);
});

describe('an access key without the cluster secret', () => {
  const off = { days: 0, yes: true };
  const upgraded = async () => {
    const kept = await withKeptObject();
    await kept.story.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
    return kept;
  };
  const daysAfter = async (story: RewindStory, elapsedMs: number) => {
    story.nowMs += elapsedMs;
    await story.expire();
    return (await story.call('ListRecoveryWindows', {})).buckets[0]?.days ?? 0;
  };

  it.each([
    ['SetRecoveryWindow', { bucket, ...off }, bucketId],
    ['SetDefaultRecoveryWindow', off, 'default'],
  ] as const)('waits for the length of the window in %s', async (name, input, scope) => {
    const { story, isKept } = await upgraded();
    const pending = { days: 0, dueMs: story.nowMs + 2 * DAY_MS };
    expect(await story.callRemotely(name, input)).toEqual(pending);
    const { defaultPending, buckets } = await story.call('ListRecoveryWindows', {});
    expect(defaultPending ?? buckets[0]?.pending).toEqual(pending);
    await story.metadata.root('ApplyPendingWindow', { scope });
    expect([await daysAfter(story, 2 * DAY_MS - 1), await isKept()]).toEqual([2, true]);
    expect(await story.callRemotely(name, input)).toEqual(pending);
    expect(await daysAfter(story, 1)).toBe(0);
    expect(await story.call('CancelRecoveryWindowChanges', {})).toEqual({ cancelled: 0 });
  });

  it.each([
    ['callRemotely', 'CancelRecoveryWindowChanges', {}, 2],
    ['callRemotely', 'CancelRecoveryWindowChanges', { bucket }, 2],
    ['callRemotely', 'SetRecoveryWindow', { bucket, days: 3 }, 3],
    ['call', 'SetRecoveryWindow', { bucket, days: 1, yes: true }, 1],
  ] as const)('loses its request to %s %s %j', async (route, name, input, days) => {
    const { story } = await upgraded();
    await story.callRemotely('SetRecoveryWindow', { bucket, ...off });
    await story[route](name, input);
    expect([await daysAfter(story, 0), await daysAfter(story, 9 * DAY_MS)]).toEqual([days, days]);
  });

  it('cannot move a bucket onto a default that is about to end', async () => {
    const { story } = await upgraded();
    await story.setWindow(2);
    await story.callRemotely('SetDefaultRecoveryWindow', off);
    story.nowMs += DAY_MS;
    await story.callRemotely('SetRecoveryWindow', { bucket, days: null });
    expect([await daysAfter(story, DAY_MS), await daysAfter(story, DAY_MS)]).toEqual([2, 0]);
  });

  it('cannot drop a deleted bucket early', async () => {
    const { story, isKept } = await upgraded();
    await deleteBucket(story);
    await story.callRemotely('SetRecoveryWindow', { bucket, ...off });
    expect([await daysAfter(story, DAY_MS), await isKept()]).toEqual([2, true]);
  });

  it('can only lengthen a window during a rolling upgrade', async () => {
    const { story } = await withKeptObject();
    await expect(story.callRemotely('SetDefaultRecoveryWindow', off)).rejects.toThrow('--data');
    await story.callRemotely('SetDefaultRecoveryWindow', { days: 3 });
    expect(await daysAfter(story, 0)).toBe(3);
  });
});
