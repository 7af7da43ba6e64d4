import { hash } from 'node:crypto';

import { readUsage, recountUsage, startMeters } from '@azimuth/cluster-client';
import type { Quota } from '@azimuth/s3-protocol';

import { BUCKET, documentOf, Harness, text } from '../harness';

let s3: Harness;
let bucketId: string;

beforeEach(async () => {
  s3 = await Harness.create();
  await s3.bucket();
  ({ bucketId } = s3.context.view.knownBucket(BUCKET)!);
});

const limit = (quota: Quota) =>
  s3.metadata.root('SetBucketConfiguration', {
    name: BUCKET,
    bucketId,
    configuration: 'quota',
    document: JSON.stringify(quota),
  });
const completion = (etag = ''): string =>
  `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`;
const begin = async (key: string) => ({
  uploadId: text(documentOf(await s3.send('CreateMultipartUpload', { key })), 'UploadId')!,
});

it('Q-5: counts copies and parts, and a full bucket can still complete and delete', async () => {
  await limit({ bytes: 10 });
  await s3.put('a', '12345');
  const query = await begin('b');
  const part = (partNumber: string) =>
    s3.send('UploadPart', { key: 'b', query: { ...query, partNumber }, body: '12345' });
  const copy = () =>
    s3.send('CopyObject', { key: 'c', headers: { 'x-amz-copy-source': `${BUCKET}/a` } });
  const { etag } = (await part('1')).headers;
  for (const reply of [await part('2'), await copy()])
    expect(reply).toMatchObject({ status: 403, code: 'QuotaExceeded' });
  const body = completion(etag);
  expect((await s3.send('CompleteMultipartUpload', { key: 'b', query, body })).code).toBeNull();
  await s3.send('DeleteObject', { key: 'b' });
  expect((await copy()).code).toBeNull();
  expect(await recountUsage(s3.context, bucketId)).toMatchObject({
    counted: { bytes: 10 },
    metered: { bytes: 10 },
  });
});

it('Q-5: an open upload counts as the version that it will be', async () => {
  await limit({ versions: 1 });
  const query = await begin('a');
  expect((await s3.send('CreateMultipartUpload', { key: 'b' })).code).toBe('QuotaExceeded');
  const part = { key: 'a', query: { ...query, partNumber: '1' }, body: '1' };
  const body = completion((await s3.send('UploadPart', part)).headers['etag']);
  expect((await s3.send('CompleteMultipartUpload', { key: 'a', query, body })).code).toBeNull();
});

it('Q-5: a full bucket can hide its keys, but cannot pile up delete markers', async () => {
  await limit({ versions: 1 });
  await s3.setVersioning('enabled');
  const versionId = (await s3.put('a', '')).headers['x-amz-version-id']!;
  const body = '<Delete><Object><Key>a</Key></Object></Delete>';
  const headers = { 'content-md5': hash('md5', body, 'base64') };
  const replies = [
    await s3.send('DeleteObject', { key: 'a' }),
    await s3.send('DeleteObject', { key: 'a' }),
    await s3.send('DeleteObjects', { body, headers }),
    await s3.send('DeleteObject', { key: 'a', query: { versionId } }),
  ];
  expect(replies.map(({ code }) => code)).toEqual([null, 'QuotaExceeded', 'QuotaExceeded', null]);
});

it('keeps counters that a recount confirms, also when they start in a used bucket', async () => {
  const pick = (count: number): number => s3.random.bytes(1)[0]! % count;
  let query = await begin('upload');
  const steps = [
    () => s3.put(`${pick(6)}`, 'x'.repeat(pick(99))),
    () =>
      s3.send('DeleteObject', {
        key: `${pick(6)}`,
        query: pick(2) === 0 ? {} : { versionId: 'null' },
      }),
    () => s3.setVersioning(pick(2) === 0 ? 'enabled' : 'suspended'),
    () =>
      s3.send('UploadPart', {
        key: 'upload',
        query: { ...query, partNumber: `${1 + pick(2)}` },
        body: 'x'.repeat(pick(99)),
      }),
    async () => {
      await s3.send('AbortMultipartUpload', { key: 'upload', query });
      query = await begin('upload');
    },
  ];
  for (let n = 0; n < 400; n += 1) {
    if (n === 100) await startMeters(s3.context, bucketId);
    await steps[pick(steps.length)]!();
  }
  const [usage] = await readUsage(s3.context, [{ bucketId }], s3.clock.wallMs());
  expect(usage).toMatchObject({
    isExact: true,
    ...(await recountUsage(s3.context, bucketId)).counted,
  });
});
