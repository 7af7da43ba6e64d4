import { BucketSchedule } from '../src/bucket-schedule';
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

it('does not go through the buckets while nothing changes', async () => {
  const { schedule, due, photos, view } = await begin();
  due(0);
  schedule.postpone(photos, 100);
  const buckets = jest.spyOn(view, 'buckets');
  for (let nowMs = 0; nowMs < 100; nowMs += 1) due(nowMs);
  expect(buckets).not.toHaveBeenCalled();
});

it('forgets a bucket that is gone', async () => {
  const { schedule, due, deleted, view } = await begin();
  due(0);
  const later = { map: () => ({ ...view.map(), version: 1_000 }), buckets: () => [] };
  expect([schedule.due(later, 0), deleted]).toEqual([[], ['photos']]);
});
