import { readUsage, startMeters } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';

import { objectContextOf } from '../src/object-context';
import { BUCKET, codeOf, ObjectFixture, OWNER } from './object-fixture';

const GROUPS = 16;
const QUOTA_BYTES = 1_000_000;

let at: ObjectFixture;
let written: number;

beforeEach(async () => {
  [at, written] = [await ObjectFixture.open(GROUPS), 0];
  await at.configure('quota', { bytes: QUOTA_BYTES });
  await startMeters(at.context, at.bucket().bucketId);
});

/** Writes ten objects of one byte a second. */
async function write(count: number): Promise<void> {
  for (const end = written + count; written < end; written += 1) {
    await at.put(`${written}`, 'x');
    await at.advance(100);
  }
}

async function usage() {
  return (await readUsage(at.context, [at.bucket()], at.clock.wallMs()))[0]!;
}

async function putElsewhere(sizeBytes: number): Promise<string | null> {
  const context = objectContextOf(at.context);
  const code = codeOf(at.put('large', Buffer.alloc(sizeBytes), { context }));
  await at.advance(4_000);
  return code;
}

it('far below the quota, a busy bucket seldom asks all index groups', async () => {
  await write(30);
  const [queries, commands] = [
    jest.spyOn(at.metadata, 'queryIndex'),
    jest.spyOn(at.metadata, 'index'),
  ];
  await write(600);
  expect(queries.mock.calls.length / GROUPS).toBeLessThan(20);
  expect(commands.mock.calls.length).toBeLessThan(610);
});

it('A1, A2: no other gateway gets the quota of an allowance, until that has expired', async () => {
  await write(30);
  expect(await putElsewhere(QUOTA_BYTES - 30)).toBe('SlowDown');
  await at.advance(60_000);
  expect(await putElsewhere(QUOTA_BYTES - 30)).toBeNull();
  expect(await codeOf(at.put('more', 'x'))).toBe('QuotaExceeded');
});

it('A2: a new allowance keeps the one before it reserved', async () => {
  await write(30);
  const first = (await usage()).reserved.bytes;
  await write(first);
  expect((await usage()).reserved.bytes).toBe(first + 4 * first);
});

it('an allowance is spent only once', async () => {
  await write(30);
  const { bytes, reserved } = await usage();
  expect(await putElsewhere(QUOTA_BYTES - bytes - reserved.bytes)).toBeNull();
  const puts = Array.from({ length: 200 }, (_, n) => codeOf(at.put(`late/${n}`, 'x')));
  await at.advance(10_000);
  await Promise.all(puts);
  expect((await usage()).bytes).toBeLessThanOrEqual(QUOTA_BYTES);
});

it('A3: near the quota, each write reserves its own quota, so all of it can be used', async () => {
  await at.configure('quota', { bytes: 100 });
  await write(100);
  expect(await codeOf(at.put('more', 'x'))).toBe('QuotaExceeded');
});

it('A4: all bytes count in a new bucket that the curator has not seen', async () => {
  await at.deleteBucket(BUCKET);
  await at.createBucket(BUCKET);
  await at.configure('quota', { bytes: QUOTA_BYTES });
  await write(100);
  expect(await usage()).toMatchObject({ bytes: 100, isExact: true });
});

it.each([
  ['a lower quota', () => at.configure('quota', { bytes: 30 })],
  ['a new quota', () => at.context.accountQuotas.update(OWNER.canonicalId, () => ({ bytes: 30 }))],
])('%s holds at once', async (_, change) => {
  await write(30);
  await change();
  expect(await codeOf(at.put('more', 'x'))).toBe('QuotaExceeded');
});

it.each(['bucket', 'account'])(
  'a quota of the %s that is set again holds at once',
  async (scope) => {
    const { name, bucketId } = at.bucket();
    const ofBucket = { name, bucketId, configuration: 'quota' } as const;
    const set = (quota: { bytes: number } | null) =>
      scope === 'account'
        ? at.context.accountQuotas.update(OWNER.canonicalId, () => quota)
        : at.metadata.root('SetBucketConfiguration', {
            ...ofBucket,
            document: quota && JSON.stringify(quota),
          });
    await at.metadata.root('SetBucketConfiguration', { ...ofBucket, document: null });
    await set({ bytes: QUOTA_BYTES });
    await write(30);
    expect((await usage()).reserved.bytes).toBeGreaterThan(30);
    await set(null);
    await at.put('large', Buffer.alloc(QUOTA_BYTES));
    await set({ bytes: QUOTA_BYTES });
    await at.advance(1_000);
    expect(await codeOf(at.put('more', 'x'))).toBe('QuotaExceeded');
  },
);

it('a write goes on when its request for an allowance fails, and nothing is granted', async () => {
  await write(20);
  jest.spyOn(at.metadata, 'index').mockRejectedValueOnce(new StoreError('OUTCOME_UNKNOWN'));
  await write(1);
  expect(await putElsewhere(QUOTA_BYTES - 21)).toBeNull();
  expect(await codeOf(at.put('more', 'x'))).toBe('QuotaExceeded');
});
