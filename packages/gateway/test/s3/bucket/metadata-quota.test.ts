import { hash } from 'node:crypto';

import { readUsage } from '@azimuth/cluster-client';
import { METADATA_CHARGES_SINCE } from '@azimuth/records';
import { ACCOUNT_QUOTAS } from '@azimuth/s3-protocol';

import { BUCKET, documentOf, Harness, OWNER, text } from '../harness';
import type { Reply } from '../harness';

const QUOTA_BYTES = 1024 * 1024;
const keyOf = (n: number): string => String(n).padEnd(1024, 'k');
let s3: Harness;
let bucketId: string;

const upgrade = () =>
  s3.metadata.root('RaiseApplyVersion', { applyVersion: METADATA_CHARGES_SINCE });
const charged = async () => (await readUsage(s3.context, [{ bucketId }], 0))[0]!.metadataBytes;
const hide = (key: string) => s3.send('DeleteObject', { key });
const remove = (key: string, { headers }: Reply) =>
  s3.send('DeleteObject', { key, query: { versionId: headers['x-amz-version-id']! } });
const begin = (key: string) => s3.send('CreateMultipartUpload', { key });
const uploadOf = (reply: Reply) => ({ uploadId: text(documentOf(reply), 'UploadId')! });
const withMd5 = (body: string) => ({
  body,
  headers: { 'content-md5': hash('md5', body, 'base64') },
});
const TAGS = withMd5('<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>');

/** Repeats a request that stores a 1 KiB key until over quota. Returns the successful replies. */
async function fill(send: (n: number) => Promise<Reply>, quotas = 1): Promise<Reply[]> {
  const replies = [];
  for (let n = 0; n < (quotas * QUOTA_BYTES) / 1024; n += 1) {
    const reply = await send(n);
    if (reply.code === 'QuotaExceeded') return replies;
    replies.push(reply);
  }
  throw new Error('the quota refused nothing');
}

beforeEach(async () => {
  s3 = await Harness.create(1);
  await s3.bucket();
  ({ bucketId } = s3.context.view.knownBucket(BUCKET)!);
  const [name, document] = [`${ACCOUNT_QUOTAS}/${OWNER.canonicalId}`, `{"bytes":${QUOTA_BYTES}}`];
  await s3.metadata.root('SetDocument', { name, document, expected: null });
});

it('charges nothing while a metadata node may run release 1.0', async () => {
  await s3.put('a', '');
  expect(await charged()).toBe(0);
});

it('Q-5: undelivered events count until their consumer is removed', async () => {
  await upgrade();
  const subscribe = (isActive: boolean) =>
    s3.metadata.index('index-0', 'SetEventConsumer', { bucketId, consumer: 'c', isActive });
  await subscribe(true);
  await fill(() => s3.put(keyOf(0), ''));
  await subscribe(false);
  expect((await s3.put('a', '')).code).toBeNull();
});

describe('Q-5: in a versioned bucket under a size quota', () => {
  beforeEach(async () => {
    await upgrade();
    await s3.setVersioning('enabled');
  });

  const abort = (key: string, reply: Reply) =>
    s3.send('AbortMultipartUpload', { key, query: uploadOf(reply) });

  it.each([
    ['delete markers', hide, remove],
    ['empty objects', (key: string) => s3.put(key, ''), remove],
    ['uploads', begin, abort],
  ])('%s are charged, and the owner can free them', async (_, add, free) => {
    const replies = await fill((n) => add(keyOf(n)));
    for (const [n, reply] of replies.entries()) await free(keyOf(n), reply);
    expect(await charged()).toBe(0);
    expect((await add('more')).code).toBeNull();
  });

  it('empty parts are charged until their upload ends', async () => {
    const key = keyOf(0);
    const upload = await begin(key);
    await fill((n) =>
      s3.send('UploadPart', {
        key,
        query: { ...uploadOf(upload), partNumber: `${n + 1}` },
        body: '',
      }),
    );
    await abort(key, upload);
    expect(await charged()).toBe(0);
  });

  it('a full account can delete tags and objects, but hides no key twice', async () => {
    await s3.put('a', 'x');
    const plainBytes = (await charged())!;
    await s3.send('PutObjectTagging', { key: 'a', ...TAGS });
    expect(await charged()).toBe(plainBytes + 2);
    await fill((n) => hide(keyOf(n)));
    expect((await s3.send('PutObjectTagging', { key: 'a', ...TAGS })).code).toBe('QuotaExceeded');
    expect((await s3.send('DeleteObjectTagging', { key: 'a' })).code).toBeNull();
    const thrice = withMd5(`<Delete>${'<Object><Key>a</Key></Object>'.repeat(3)}</Delete>`);
    const result = (await s3.send('DeleteObjects', thrice)).bytes.toString();
    expect(result.match(/<Deleted>|QuotaExceeded/g)).toEqual([
      '<Deleted>',
      'QuotaExceeded',
      'QuotaExceeded',
    ]);
  });

  it('hiding and unhiding one object cannot fill a recovery window without end', async () => {
    await s3.metadata.root('SetRecoveryWindow', { name: BUCKET, bucketId, days: 1 });
    const key = keyOf(0);
    const version = await s3.put(key, 'x');
    await fill(async () => {
      const marker = await hide(key);
      return marker.code === null ? remove(key, marker) : marker;
    }, 3);
    expect((await remove(key, version)).code).toBeNull();
  });
});
