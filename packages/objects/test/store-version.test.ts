import { hash } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import { S3Error } from '@azimuth/s3-protocol';

import { contentOf } from '../src/write/store-content';
import { codeOf, ObjectFixture } from './object-fixture';

let at: ObjectFixture;
beforeEach(async () => (at = await ObjectFixture.open()));

/** Content too large to be inlined in the metadata. */
const CONTENT = Buffer.alloc(3_000, 'plain');
const IF_ABSENT = { ifMatch: null, ifNoneMatch: ['*'] };

it('E-1: stores ciphertext, and reads the plain bytes back', async () => {
  const { etag, checksum } = await at.put('k', CONTENT, { algorithm: 'SHA1' });
  expect([etag, checksum?.value]).toEqual([hash('md5', CONTENT), hash('sha1', CONTENT, 'base64')]);
  expect([...at.dataPath.blobs.values()].map((blob) => blob.includes('plain'))).toEqual([false]);
  expect((await at.get('k')).bytes).toEqual(CONTENT);
});

it('E-2: the writer beats the default of the bucket, and a KMS key needs its permissions', async () => {
  await at.configure('encryption', { mode: 'SSE-KMS', usesBucketKey: false });
  expect((await at.put('a', '')).encryption?.mode).toBe('SSE-KMS');
  at.denied.add('kms:GenerateDataKey').add('kms:Decrypt');
  expect([await codeOf(at.put('b', '')), await codeOf(at.get('a'))]).toEqual([
    'AccessDenied',
    'AccessDenied',
  ]);
  expect((await at.put('b', '', { encryption: { mode: 'SSE-S3' } })).encryption?.mode).toBe(
    'SSE-S3',
  );
});

it.each([
  ['its key', Buffer.alloc(32, 1), null],
  ['another key', Buffer.alloc(32, 2), 'AccessDenied'],
  ['no key', null, 'InvalidRequest'],
])('E-4: a read of SSE-C with %s', async (_name, customerKey, code) => {
  await at.put('k', CONTENT, { encryption: { mode: 'SSE-C', customerKey: Buffer.alloc(32, 1) } });
  expect(await codeOf(at.get('k', { customerKey }))).toBe(code);
});

it('gives a version the storage class, the retention and the copies of its bucket', async () => {
  await at.setVersioning('enabled');
  await at.configure('default-storage-class', 'INTELLIGENT_TIERING');
  await at.configure('object-lock', { rule: { mode: 'COMPLIANCE', unit: 'Days', count: 1 } });
  const rule = {
    id: 'r',
    isEnabled: true,
    priority: 1,
    prefix: '',
    tags: {},
    destination: { bucket: 'far' },
  };
  await at.configure('replication', { role: '', rules: [rule] });
  await at.put('k', '');
  const { head } = await at.get('k');
  expect(head).toMatchObject({
    storageClass: 'INTELLIGENT_TIERING',
    retention: { mode: 'COMPLIANCE' },
  });
  expect(JSON.stringify(head.replication)).toContain('far');
});

it('G-15: refuses a condition that does not hold before it reads a byte', async () => {
  await at.put('k', '');
  const source = { write: () => Promise.reject(new Error('the bytes were read')) };
  expect(await codeOf(at.put('k', '', { source, precondition: IF_ABSENT }))).toBe(
    'PreconditionFailed',
  );
});

it('discards bytes that fail their check', async () => {
  const check = () => Promise.reject(new S3Error('BadDigest'));
  const source = {
    ...contentOf({ readInto: async (sink) => sink(CONTENT) }, CONTENT.length),
    check,
  };
  expect([await codeOf(at.put('k', '', { source })), await codeOf(at.get('k'))]).toEqual([
    'BadDigest',
    'NoSuchKey',
  ]);
  expect(at.dataPath.blobs.size).toBe(0);
});

it.each([
  ['BUCKET_FENCED', 0],
  ['PRECONDITION_FAILED', 0],
  ['OUTCOME_UNKNOWN', 1],
  ['TIMEOUT', 1],
] as const)('after %s in the commit, keeps %i blobs', async (code, blobs) => {
  at.metadata.index = () => Promise.reject(new StoreError(code));
  await expect(at.put('k', CONTENT)).rejects.toMatchObject({ code });
  expect(at.dataPath.blobs.size).toBe(blobs);
});
