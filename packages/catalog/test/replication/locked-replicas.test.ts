import { seededRandom } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';
import { DAY_MS, isHeld, lifecycleStamp } from '@azimuth/s3-protocol';

import { BUCKET_ID, draftOf, START_MS } from '../index-fixture';
import { ReplicatingRegion } from '../replicating-region';

const KEY = 'key';
const random = seededRandom(1);
const until = (days: number, mode = 'GOVERNANCE') => ({ mode, untilMs: START_MS + days * DAY_MS });
const actor = { name: 'root', bypassesGovernance: true };

let one: ReplicatingRegion;
let two: ReplicatingRegion;

const headOf = async (region: ReplicatingRegion) => (await region.head(KEY, null))!;
const change = async (region: ReplicatingRegion, what: object) =>
  region.change(await headOf(region), what);

/** Both regions send their state at the same time. Returns the heads afterwards. */
async function exchange(): Promise<readonly VersionHead[]> {
  const [ofOne, ofTwo] = [await headOf(one), await headOf(two)];
  await two.receive(ofOne, 'one', random);
  if (ofTwo.changed !== undefined) await one.receive(ofTwo, 'two', random);
  return [await headOf(one), await headOf(two)];
}

beforeEach(async () => {
  one = await ReplicatingRegion.open({ name: 'one', bucketId: BUCKET_ID, others: ['two'] });
  two = await ReplicatingRegion.open({ name: 'two', bucketId: 'ab'.repeat(16), others: ['one'] });
});

describe('O-25: the lock of a version in two regions', () => {
  beforeEach(async () => {
    await one.put(KEY, 'text');
    await two.receive(await headOf(one), 'one', random);
  });

  it('is extended in both, but shortened only where somebody bypasses it', async () => {
    await change(one, { retention: until(5) });
    await exchange();
    await change(one, { retention: null, actor });
    await two.receive(await headOf(one), 'one', random);
    expect([(await headOf(one)).retention, (await headOf(two)).retention]).toEqual([
      undefined,
      until(5),
    ]);
  });

  it('gets the later date and the stricter mode of two concurrent changes', async () => {
    await change(one, { retention: until(2, 'COMPLIANCE') });
    await change(two, { retention: until(5) });
    for (const { retention } of await exchange()) expect(retention).toEqual(until(5, 'COMPLIANCE'));
  });

  it('keeps a hold that a later release has not seen, and ends with a release that has', async () => {
    await change(two, { isHeld: true });
    one.driver.nowMs += 1_000;
    await change(one, { isHeld: true });
    await change(one, { isHeld: false });
    expect((await exchange()).map(isHeld)).toEqual([true, true]);
    await change(one, { isHeld: false });
    expect((await exchange()).map(isHeld)).toEqual([false, false]);
  });
});

it('O-17: a newer null version of another region does not replace a locked one', async () => {
  one.driver.nowMs += 1_000;
  for (const region of [one, two]) {
    region.versioning = 'unversioned';
    await region.put(KEY, region.name);
    region.versioning = 'enabled';
  }
  await change(two, { isHeld: true });
  await expect(two.receive(await headOf(one), 'one', random)).rejects.toThrow('OBJECT_LOCKED');
  expect((await headOf(two)).etag).toBe('two');
});

it('O-24: a job that ignores a lock or the time is refused', async () => {
  await one.putInParts(draftOf(KEY, 1, 'etag'));
  await change(one, { retention: until(5) });
  const head = await headOf(one);
  const version = { key: KEY, versionId: head.versionId, stamp: lifecycleStamp(head) };
  const action = {
    ...version,
    effect: { kind: 'delete' },
    condition: { place: 'any' },
    data: null,
    actor,
  };
  expect(await one.try('ApplyLifecycle', { ...action, dueMs: 0 })).toMatchObject({
    code: 'OBJECT_LOCKED',
  });
  expect(await one.try('ApplyLifecycle', { ...action, dueMs: START_MS + 1 })).toMatchObject({
    code: 'PRECONDITION_FAILED',
  });
});

it.each([
  [89, 1],
  [90, 0],
])('S-3: a deletion after %i days in GLACIER counts %i times as early', async (days, count) => {
  await one.putInParts({ ...draftOf(KEY, 1, 'etag'), storageClass: 'GLACIER' });
  one.driver.nowMs += days * DAY_MS;
  await one.delete(KEY, (await headOf(one)).versionId);
  expect(one.driver.machine.counters.earlyDeletes).toBe(count);
});
