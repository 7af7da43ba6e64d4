import { setImmediate } from 'node:timers/promises';

import { BUCKET, Harness, STRANGER } from './harness';

const metrics = (id: string) => ({
  query: { id },
  body: `<MetricsConfiguration><Id>${id}</Id></MetricsConfiguration>`,
});
const PUT = 'PutBucketMetricsConfiguration';

it('slows down the changes to a large bucket, and not those of another account', async () => {
  const s3 = await Harness.create();
  const { name, bucketId } = await s3
    .bucket(BUCKET)
    .then(() => s3.context.view.knownBucket(BUCKET)!);
  for (let n = 0; n < 12; n += 1) {
    const change = { configuration: `analytics/${n}`, document: `"${'x'.repeat(250_000)}"` };
    await s3.metadata.root('SetBucketConfiguration', { name, bucketId, ...change });
  }
  const answers: (string | number)[] = [];
  for (let n = 0; n < 8; n += 1)
    void s3.send(PUT, metrics(`new-${n}`)).then(({ code }) => answers.push(code ?? 'done'));
  while (answers.length < 3) await setImmediate();
  expect(answers).toContain('SlowDown');
  const other = { bucket: 'other', principal: STRANGER };
  await s3.send('CreateBucket', other);
  expect((await s3.send(PUT, { ...other, ...metrics('own') })).code).toBeNull();
});
