import { BUCKET, documentOf, Harness, text } from './harness';
import type { Call } from './harness';

const KEY = 'some-key';

let harness: Harness;

beforeEach(async () => {
  harness = await Harness.create();
  await harness.bucket();
  await harness.put(KEY, 'bytes');
});

describe('unsupported features are reported as absent', () => {
  it.each([
    ['GetBucketLifecycleConfiguration', 404, 'NoSuchLifecycleConfiguration'],
    ['GetBucketMetadataConfiguration', 404, 'MetadataConfigurationNotFound'],
    ['GetBucketMetadataTableConfiguration', 404, 'MetadataConfigurationNotFound'],
    ['GetBucketReplication', 404, 'ReplicationConfigurationNotFoundError'],
    ['GetObjectLockConfiguration', 404, 'ObjectLockConfigurationNotFoundError'],
    ['DeleteBucketEncryption', 204, null],
    ['DeleteBucketLifecycle', 204, null],
    ['DeleteBucketMetadataConfiguration', 204, null],
    ['DeleteBucketMetadataTableConfiguration', 204, null],
    ['DeleteBucketReplication', 204, null],
  ])('%s: %d %s', async (operation, status, code) => {
    expect(await harness.send(operation)).toMatchObject({ status, code });
    const elsewhere = await harness.send(operation, { bucket: 'another' });
    expect(elsewhere).toMatchObject({ status: 404, code: 'NoSuchBucket' });
  });

  it.each([
    ['GetObjectAnnotation', 404, 'NoSuchAnnotation'],
    ['DeleteObjectAnnotation', 204, null],
    ['ListObjectAnnotations', 200, null],
    ['RestoreObject', 403, 'InvalidObjectState'],
  ])('%s: %d %s, and NoSuchKey without the object', async (operation, status, code) => {
    expect(await harness.send(operation, { key: KEY })).toMatchObject({ status, code });
    const missing = await harness.send(operation, { key: 'another' });
    expect(missing).toMatchObject({ status: 404, code: 'NoSuchKey' });
  });

  it('retention and legal hold ask for a bucket with Object Lock', async () => {
    for (const operation of [
      'GetObjectRetention',
      'GetObjectLegalHold',
      'PutObjectRetention',
      'PutObjectLegalHold',
    ]) {
      expect(await harness.send(operation, { key: KEY })).toMatchObject({
        status: 400,
        code: 'InvalidRequest',
        message: 'Bucket is missing Object Lock Configuration',
      });
    }
  });

  it('S-6: what is tiered by itself needs no restoring either', async () => {
    await harness.put(KEY, '', { headers: { 'x-amz-storage-class': 'INTELLIGENT_TIERING' } });
    const reply = await harness.send('RestoreObject', { key: KEY });
    expect(reply).toMatchObject({ status: 403, code: 'ObjectAlreadyInActiveTierError' });
  });

  it('there are no inventories to list', async () => {
    const list = documentOf(await harness.send('ListBucketInventoryConfigurations'));
    expect(text(list, 'IsTruncated')).toBe('false');
    expect(text(list, 'InventoryConfiguration')).toBeNull();
  });
});

describe('annotations', () => {
  it('an empty list says what it was asked for', async () => {
    const query = { 'annotation-prefix': 'a', 'max-annotation-results': '7' };
    const list = documentOf(await harness.send('ListObjectAnnotations', { key: KEY, query }));
    const names = ['Bucket', 'Key', 'AnnotationPrefix', 'MaxAnnotationResults', 'AnnotationCount'];
    expect(names.map((name) => text(list, name))).toEqual([BUCKET, KEY, 'a', '7', '0']);
  });

  it.each(['0', '1001', 'x', ''])('max-annotation-results=%s is refused', async (limit) => {
    const call = { key: KEY, query: { 'max-annotation-results': limit } };
    expect(await harness.send('ListObjectAnnotations', call)).toMatchObject({
      code: 'InvalidArgument',
      detail: { ArgumentName: 'max-annotation-results' },
    });
  });

  it('a delete with a condition on the object holds to it', async () => {
    const { headers } = await harness.get(KEY);
    const remove = (etag: string): Promise<unknown> =>
      harness.send('DeleteObjectAnnotation', {
        key: KEY,
        headers: { 'x-amz-object-if-match': etag },
      });
    expect(await remove(headers['etag'] ?? '')).toMatchObject({ status: 204 });
    expect(await remove('"another"')).toMatchObject({ status: 412, code: 'PreconditionFailed' });
  });

  it.each([
    ['COPY', 200],
    ['EXCLUDE', 200],
    ['REPLACE', 400],
  ])('a copy with the directive %s: %d', async (directive, status) => {
    const headers = {
      'x-amz-copy-source': `/${BUCKET}/${KEY}`,
      'x-amz-object-annotation-directive': directive,
    };
    expect(await harness.send('CopyObject', { key: 'copy', headers })).toMatchObject({ status });
  });
});

describe('a request for what is so anyway succeeds', () => {
  it('access by the tags of a bucket is off, and can be switched off', async () => {
    const state = documentOf(await harness.send('GetBucketAbac'));
    expect(text(state, 'Status')).toBe('Disabled');
    const put = (status: string): Call => ({
      body: `<AbacStatus><Status>${status}</Status></AbacStatus>`,
    });
    expect(await harness.send('PutBucketAbac', put('Disabled'))).toMatchObject({ status: 200 });
    expect(await harness.send('PutBucketAbac', put('Enabled'))).toMatchObject({ status: 501 });
    expect(await harness.send('PutBucketAbac', put('On'))).toMatchObject({ code: 'MalformedXML' });
  });
});

describe('what describes an object', () => {
  it.each([
    ['GetObjectTagging', {}],
    ['PutObjectTagging', { body: '<Tagging><TagSet/></Tagging>' }],
    ['DeleteObjectTagging', {}],
    ['PutObjectAcl', { headers: { 'x-amz-acl': 'bucket-owner-full-control' } }],
    ['ListObjectAnnotations', {}],
    ['GetObjectAnnotation', {}],
    ['DeleteObjectAnnotation', {}],
  ])('%s of a key whose newest version is a delete marker is 405', async (operation, call) => {
    await harness.setVersioning('enabled');
    await harness.send('DeleteObject', { key: KEY });
    expect(await harness.send(operation, { key: KEY, ...call })).toMatchObject({
      status: 405,
      code: 'MethodNotAllowed',
      headers: { 'x-amz-delete-marker': 'true' },
    });
  });
});
