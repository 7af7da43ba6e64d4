import { changeDocument } from '../src/bucket-change';
import { BUCKET, codeOf, ObjectFixture, OWNER, STRANGER } from './object-fixture';

let at: ObjectFixture;
beforeEach(async () => (at = await ObjectFixture.open()));

it('Q-5: writers that race in several buckets never exceed the quota of their account', async () => {
  await at.createBucket('second');
  await at.context.accountQuotas.update(OWNER.canonicalId, () => ({ bytes: 35 }));
  const puts = Array.from({ length: 12 }, (_, n) =>
    codeOf(at.put(`${n}`, '0123456789', { bucket: n % 2 === 0 ? BUCKET : 'second' })),
  );
  await at.advance(10_000);
  expect((await Promise.all(puts)).filter((code) => code === null)).toHaveLength(3);
});

it('Q-5: limits versions', async () => {
  await at.configure('quota', { versions: 1 });
  expect([await codeOf(at.put('a', '')), await codeOf(at.put('b', ''))]).toEqual([
    null,
    'QuotaExceeded',
  ]);
});

it('reads the counters of an account once for all who wait, and never from before a call', async () => {
  const bucket = at.bucket();
  const read = () => at.context.accountUsage.read(bucket, at.clock.wallMs());
  const first = read();
  expect(read()).toBe(first);
  await Promise.resolve();
  const second = read();
  expect([second === first, read() === second]).toEqual([false, true]);
  await second;
  await at.put('a', '');
  expect(await read()).toMatchObject({ versions: 1 });
});

it('slows down the changes to a large bucket, and not those of another account', async () => {
  for (let n = 0; n < 12; n += 1) await at.configure(`analytics/${n}`, 'x'.repeat(250_000));
  await at.createBucket('other', STRANGER);
  const change = (bucket: string, id: number) =>
    codeOf(changeDocument(at.bucket(bucket), `metrics/${id}`, '{}', at.context));
  const codes = Array.from({ length: 8 }, (_, n) => change(BUCKET, n));
  expect(await codes.at(-1)).toBe('SlowDown');
  expect(await change('other', 0)).toBeNull();
});

it('a burst of changes pays for what the bucket has grown to, not for what it was', async () => {
  const [empty, document] = [at.bucket(BUCKET), JSON.stringify('x'.repeat(15_000))];
  let stored = 0;
  for (let n = 0; n < 200; n += 1)
    void changeDocument(empty, `metrics/${n}`, document, at.context).then(() => (stored += 1));
  for (let round = 0; round < 200; round += 1) await new Promise(setImmediate);
  // The clock stands still, so only the burst of the limiter has passed.
  expect(stored).toBeLessThan(40);
});
