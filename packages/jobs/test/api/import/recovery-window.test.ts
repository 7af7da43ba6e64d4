/** A client replaces an object that the import has not copied yet. */
import type { S3 } from '@aws-sdk/client-s3';

import { refusalOf } from '../../../../gateway/test/support/cluster-gateway';
import { Bucket, ImportStory, textIn } from './import-story';

const WRITES: Record<string, (s3: S3, Key: string) => Promise<unknown>> = {
  put: (s3, Key) => s3.putObject({ Bucket, Key, Body: 'new' }),
  'ambiguous//key': (s3, Key) => s3.putObject({ Bucket, Key, Body: 'new' }),
  copy: (s3, Key) => s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/untouched` }),
  delete: (s3, Key) => s3.deleteObject({ Bucket, Key }),
  'delete-version': (s3, Key) => s3.deleteObject({ Bucket, Key, VersionId: 'null' }),
  'delete-many': (s3, Key) => s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key }] } }),
  async multipart(s3, Key) {
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
    const { ETag } = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body: 'new' });
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
    return s3.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload });
  },
};
const KEYS = [...Object.keys(WRITES), 'untouched'];
const ALL_RESTORED = { restore: KEYS.length - 1, remove: 0, gone: 0 };
let s: ImportStory;

afterEach(() => s.close());

/** Starts a paused import, and returns a time before all writes of the test. */
async function start(Status?: 'Enabled' | 'Suspended'): Promise<string> {
  s = await ImportStory.open();
  await s.target.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
  await s.there.createBucket({ Bucket });
  for (const Key of KEYS) await s.there.putObject({ Bucket, Key, Body: `old ${Key}` });
  if (Status) await s.there.putBucketVersioning({ Bucket, VersioningConfiguration: { Status } });
  await s.start({ isPaused: true });
  const now = new Date();
  while (Date.now() === now.getTime()) await s.here.headBucket({ Bucket });
  return now.toISOString();
}

const setWindow = () => s.call('SetRecoveryWindow', { bucket: Bucket, days: 1 });
const preview = async (to: string) =>
  (await s.call('PreviewRewind', { bucket: Bucket, to })).result;
const writeAll = () =>
  Promise.all(Object.entries(WRITES).map(([key, write]) => write(s.here, key)));

it.each([undefined, 'Suspended', 'Enabled'] as const)(
  'the window keeps it, and a read at a time finds it (versioning: %s)',
  async (status) => {
    const time = await start(status);
    await setWindow();
    await writeAll();
    if (status === undefined) expect(await preview(time)).toMatchObject(ALL_RESTORED);
    s.here.middlewareStack.add(
      (next) => (args) => {
        Object.assign((args.request as { headers: object }).headers, { 'x-amz-azimuth-at': time });
        return next(args);
      },
      { step: 'build' },
    );
    for (const key of KEYS) expect(await textIn(s.here, key)).toBe(`old ${key}`);
  },
);

it('the write fails and changes nothing while the object cannot be copied', async () => {
  await start();
  await setWindow();
  s.fault = (line, response) => line !== 'GET /moving/put' || (response.status = 503);
  expect(await refusalOf(WRITES['put']!(s.here, 'put'))).toBe('ServiceUnavailable');
  s.fault = () => undefined;
  expect(await textIn(s.here, 'put')).toBe('old put');
});

it.each(['put', 'ambiguous//key'])('a write to %s fails when its ETag is rejected', async (key) => {
  await start();
  await setWindow();
  s.fault = (_, response) => {
    response.headers.etag = '"not valid"';
    response.body = Buffer.from(
      String(response.body).replaceAll(/<ETag>[^<]*/g, '<ETag>not valid'),
    );
  };
  expect(await refusalOf(WRITES['put']!(s.here, key))).toBe('ServiceUnavailable');
});

it('a rewind restores an object that the source has dated in the future', async () => {
  const time = await start();
  await setWindow();
  const future = new Date(Date.now() + 600_000);
  s.fault = (_, response) => {
    response.headers['last-modified'] = future.toUTCString();
    const dated = String(response.body).replaceAll(
      /(?<=<LastModified>)[^<]*/g,
      future.toISOString(),
    );
    response.body = Buffer.from(dated);
  };
  await WRITES['put']!(s.here, 'put');
  expect(await preview(time)).toMatchObject({ restore: 1, remove: 0 });
});

it('a new key costs one HEAD, and its next write none', async () => {
  await start();
  await setWindow();
  s.requests.length = 0;
  for (const Body of ['1', '2']) await s.here.putObject({ Bucket, Key: 'fresh', Body });
  expect(s.requests).toEqual(['HEAD /moving/fresh']);
});

it.each(['put', 'delete', 'multipart'])(
  'no rewind passes a %s that came before the window',
  async (key) => {
    const time = await start();
    await WRITES[key]!(s.here, key);
    await setWindow();
    await expect(preview(time)).rejects.toThrow('no record of what was overwritten');
  },
);

it('with versioning, a rewind is refused until the older versions have arrived', async () => {
  const time = await start('Enabled');
  await setWindow();
  await writeAll();
  await expect(preview(time)).rejects.toThrow('has not yet copied all versions');
  await s.verify();
  expect(await preview(time)).toMatchObject(ALL_RESTORED);
}, 30_000);
