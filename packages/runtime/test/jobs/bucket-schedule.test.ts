import type { BucketRecord } from '@azimuth/records';

import { selectBuckets } from '../../src/jobs/bucket-changes';
import { BucketSchedule } from '../../src/jobs/bucket-schedule';
import { openCluster } from './cluster';

async function begin() {
  const at = await openCluster();
  await at.createBucket('photos');
  const deleted: string[] = [];
  const schedule = new BucketSchedule(
    ({ versioning }) => versioning,
    (name) => deleted.push(name),
  );
  const due = (nowMs: number): string[] => schedule.due(at.view, nowMs).map(({ name }) => name);
  const photos = at.view.knownBucket('photos')!;
  const { name, bucketId } = photos;
  const enable = () =>
    at.metadata.root('SetBucketVersioning', { name, bucketId, versioning: 'enabled' });
  return { ...at, schedule, deleted, due, enable, photos };
}

it('a bucket is due until it is postponed, and again when that time has come', async () => {
  const { schedule, due, photos } = await begin();
  expect([due(0), due(1)]).toEqual([['photos'], ['photos']]);
  schedule.postpone(photos, 100);
  expect([due(99), due(100), due(101)]).toEqual([[], ['photos'], ['photos']]);
});

it('new buckets, and those whose stamp has changed, are due at once', async () => {
  const { schedule, due, photos, enable, createBucket } = await begin();
  due(0);
  schedule.postpone(photos, Infinity);
  await createBucket('videos');
  expect(due(0)).toEqual(['videos']);
  await enable();
  expect(due(0).sort()).toEqual(['photos', 'videos']);
});

it('work on an old record does not postpone the new one', async () => {
  const { schedule, due, photos, enable } = await begin();
  await enable();
  due(0);
  schedule.postpone(photos, Infinity);
  expect(due(0)).toEqual(['photos']);
});

it('looks only at the buckets that have changed, or whose time has come', async () => {
  const { view, createBucket, enable } = await begin();
  for (const name of ['aaa', 'bbb', 'ccc']) await createBucket(name);
  const seen = new Set<string>();
  const schedule = new BucketSchedule(({ name, versioning }) => {
    seen.add(name);
    return versioning;
  });
  for (const bucket of schedule.due(view, 0))
    schedule.postpone(bucket, bucket.name === 'aaa' ? 100 : Infinity);
  seen.clear();
  await enable();
  expect(schedule.due(view, 100).map(({ name }) => name)).toEqual(['photos', 'aaa']);
  expect([...seen]).toEqual(['photos']);
});

it('a selection stays the same array until a wanted bucket changes', async () => {
  const { view, createBucket, enable } = await begin();
  const isWanted = jest.fn(({ versioning }: BucketRecord) => versioning === 'enabled');
  const selected = selectBuckets(view, isWanted);
  expect(selected()).toEqual([]);
  await enable();
  const before = selected();
  await createBucket('videos');
  expect(selected()).toBe(before);
  expect(before.map(({ name }) => name)).toEqual(['photos']);
  expect(isWanted).toHaveBeenCalledTimes(3);
});

it('forgets a bucket that is gone, also when the view has lost track of the changes', async () => {
  const { schedule, due, deleted, view } = await begin();
  due(0);
  const later = {
    map: () => view.map(),
    buckets: () => [],
    knownBucket: () => null,
    changedBuckets: () => null,
  };
  expect([schedule.due(later, 0), deleted]).toEqual([[], ['photos']]);
});
