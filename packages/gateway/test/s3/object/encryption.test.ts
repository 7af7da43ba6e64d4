import { createHash } from 'node:crypto';

import { ANONYMOUS } from '@azimuth/iam';

import { BUCKET, documentOf, Harness, text } from '../harness';
import type { Call } from '../harness';

const SSE = 'x-amz-server-side-encryption';
const BODY = Buffer.alloc(70_000, 'canary');
const md5 = (bytes: Buffer): Buffer => createHash('md5').update(bytes).digest();

function customer(fill: number, prefix = SSE, sizeBytes = 32): Record<string, string> {
  const key = Buffer.alloc(sizeBytes, fill);
  return {
    [`${prefix}-customer-algorithm`]: 'AES256',
    [`${prefix}-customer-key`]: key.toString('base64'),
    [`${prefix}-customer-key-md5`]: md5(key).toString('base64'),
  };
}

const secure = (headers: Record<string, string>): Call => ({ isSecure: true, headers });
let s3: Harness;

beforeEach(async () => {
  s3 = await Harness.create();
  await s3.bucket();
});

const configure = (rule: string) =>
  s3.send('PutBucketEncryption', {
    body: `<ServerSideEncryptionConfiguration><Rule>${rule}</Rule></ServerSideEncryptionConfiguration>`,
  });
const byDefault = (algorithm: string, more = ''): string =>
  `<ApplyServerSideEncryptionByDefault><SSEAlgorithm>${algorithm}</SSEAlgorithm>${more}</ApplyServerSideEncryptionByDefault>`;

describe.each<[string, Record<string, string>, object]>([
  ['SSE-S3', {}, { [SSE]: 'AES256' }],
  [
    'SSE-KMS',
    { [SSE]: 'aws:kms' },
    { [SSE]: 'aws:kms', [`${SSE}-aws-kms-key-id`]: expect.stringMatching(/^arn:aws:kms:/) },
  ],
  [
    'a bucket key',
    { [SSE]: 'aws:kms', [`${SSE}-bucket-key-enabled`]: 'true' },
    { [`${SSE}-bucket-key-enabled`]: 'true' },
  ],
  ['DSSE-KMS', { [SSE]: 'aws:kms:dsse' }, { [SSE]: 'aws:kms:dsse' }],
  ['SSE-C', customer(1), { [`${SSE}-customer-algorithm`]: 'AES256' }],
])('E-2: with %s', (name, chosen, echoed) => {
  const later = name === 'SSE-C' ? chosen : {};

  it.each([0, 12, BODY.length])(
    'an object of %i bytes is stored encrypted, and read as plaintext',
    async (size) => {
      const body = BODY.subarray(0, size);
      const put = await s3.put('k', body, secure(chosen));
      const [get, head] = [
        await s3.get('k', secure(later)),
        await s3.send('HeadObject', { key: 'k', ...secure(later) }),
      ];
      for (const { headers } of [put, get, head])
        expect(headers).toMatchObject({ ...echoed, etag: put.headers['etag'] });
      expect(get.bytes.equals(body)).toBe(true);
      expect(put.headers['etag']).toMatch(/^"[0-9a-f]{32}"$/);
      expect(put.headers['etag']?.includes(md5(body).toString('hex'))).toBe(name === 'SSE-S3');
      expect([...s3.dataPath.blobs.values()].some((blob) => blob.includes('canary'))).toBe(false);
    },
  );

  it('a part can come from an object with another key', async () => {
    await s3.put('source', BODY, secure(customer(2)));
    const created = await s3.send('CreateMultipartUpload', { key: 'k', ...secure(chosen) });
    const uploadId = text(documentOf(created), 'UploadId')!;
    const source = {
      'x-amz-copy-source': `${BUCKET}/source`,
      ...customer(2, 'x-amz-copy-source-server-side-encryption'),
    };
    const part = await s3.send('UploadPartCopy', {
      key: 'k',
      query: { uploadId, partNumber: '4' },
      ...secure({ ...later, ...source }),
    });
    const body = `<CompleteMultipartUpload><Part><PartNumber>4</PartNumber><ETag>${text(documentOf(part), 'ETag')!}</ETag></Part></CompleteMultipartUpload>`;
    const completed = await s3.send('CompleteMultipartUpload', {
      key: 'k',
      query: { uploadId },
      body,
    });
    for (const { headers } of [created, part, completed]) expect(headers).toMatchObject(echoed);
    expect((await s3.get('k', secure({ ...later, range: 'bytes=65530-65540' }))).bytes).toEqual(
      BODY.subarray(65_530, 65_541),
    );
  });
});

it.each<[string, Call, string]>([
  ['an unknown algorithm', secure({ [SSE]: 'AES128' }), 'InvalidArgument'],
  [
    'a key id without KMS',
    secure({ [SSE]: 'AES256', [`${SSE}-aws-kms-key-id`]: 'a' }),
    'InvalidArgument',
  ],
  [
    'an unknown key',
    secure({ [SSE]: 'aws:kms', [`${SSE}-aws-kms-key-id`]: 'alias/none' }),
    'KMS.NotFoundException',
  ],
  [
    'a context that is not a map',
    secure({ [SSE]: 'aws:kms', [`${SSE}-context`]: btoa('[1]') }),
    'InvalidArgument',
  ],
  ...[
    btoa('{"a":"\\ud800"}'),
    btoa('{"\\udc00":"a"}'),
    btoa('{"a":"\xff"}'),
    btoa('{"a":"1","\\u0061":"2"}'),
    btoa('{"__proto__":1}'),
    `${btoa('{"a":"b"}')}\n`,
  ].map((text): [string, ReturnType<typeof secure>, string] => [
    `the context ${text}`,
    secure({ [SSE]: 'aws:kms', [`${SSE}-context`]: text }),
    'InvalidArgument',
  ]),
  [
    'KMS without a signature',
    { headers: { [SSE]: 'aws:kms' }, principal: ANONYMOUS },
    'InvalidArgument',
  ],
  ['SSE-C without TLS', { headers: customer(1) }, 'InvalidRequest'],
  ['SSE-C with SSE-S3', secure({ ...customer(1), [SSE]: 'AES256' }), 'InvalidArgument'],
  ['a short key', secure(customer(1, SSE, 16)), 'InvalidArgument'],
  [
    'a wrong MD5 of the key',
    secure({ ...customer(1), [`${SSE}-customer-key-md5`]: 'AAAA' }),
    'InvalidArgument',
  ],
  [
    'SSE-C with another algorithm',
    secure({ ...customer(1), [`${SSE}-customer-algorithm`]: 'DES' }),
    'InvalidEncryptionAlgorithmError',
  ],
])('refuses a write with %s, and stores nothing', async (_name, call, code) => {
  expect((await s3.put('k', BODY, call)).code).toBe(code);
  expect((await s3.send('CreateMultipartUpload', { key: 'k', ...call })).code).toBe(code);
  expect(s3.dataPath.blobs.size).toBe(0);
});

it.each(['GetObject', 'HeadObject', 'GetObjectAttributes'])(
  'E-4: %s needs exactly the key of the object',
  async (name) => {
    await s3.put('secret', '', secure(customer(1)));
    await s3.put('usual', '');
    const codeOf = async (key: string, headers: object) =>
      (await s3.send(name, { key, ...secure({ 'x-amz-object-attributes': 'ETag', ...headers }) }))
        .code;
    expect(await codeOf('secret', customer(1))).toBeNull();
    expect(await codeOf('secret', customer(2))).toBe('AccessDenied');
    expect(await codeOf('secret', {})).toBe('InvalidRequest');
    expect(await codeOf('usual', customer(1))).toBe('InvalidRequest');
  },
);

it('E-1: the default of a bucket applies until it is deleted, and headers beat it', async () => {
  const shown = async () =>
    text(
      documentOf(await s3.send('GetBucketEncryption')),
      'Rule',
      'ApplyServerSideEncryptionByDefault',
      'SSEAlgorithm',
    );
  await configure(byDefault('aws:kms'));
  expect([await shown(), (await s3.put('k', '')).headers[SSE]]).toEqual(['aws:kms', 'aws:kms']);
  expect((await s3.put('k', '', secure({ [SSE]: 'AES256' }))).headers[SSE]).toBe('AES256');
  expect((await configure(byDefault('ROT13'))).code).toBe('MalformedXML');
  expect((await configure(byDefault('AES256', '<KMSMasterKeyID>a</KMSMasterKeyID>'))).code).toBe(
    'InvalidArgument',
  );
  await s3.send('DeleteBucketEncryption');
  expect(await shown()).toBe('AES256');
});

it('E-7: a bucket can block new objects with SSE-C', async () => {
  await s3.put('old', '', secure(customer(1)));
  await configure(
    '<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>',
  );
  expect((await s3.put('new', '', secure(customer(1)))).code).toBe('AccessDenied');
  expect((await s3.get('old', secure(customer(1)))).code).toBeNull();
});
