import { createHash } from 'node:crypto';
import { deflateRawSync } from 'node:zlib';

import { encryptBytes } from '@azimuth/common';
import type { Principal } from '@azimuth/iam';
import { locateObject } from '@azimuth/objects';
import {
  CIPHERTEXT_HEADER,
  plainAttributes,
  REPLICA_HEADER,
  WRAPPED_KEY_HEADER,
} from '@azimuth/records';

import { BUCKET, documentOf, Harness, OWNER, text, texts } from '../harness';
import type { Call, Reply } from '../harness';

/** A replication user, which any account can create. */
const SENDER: Principal = {
  ...OWNER,
  kind: 'user',
  arn: 'arn:aws:iam::000000000001:user/replication/evil',
};
const SSE = 'x-amz-server-side-encryption';
const KEY = Buffer.alloc(32, 1);
const WITH_KEY = {
  isSecure: true,
  headers: {
    [`${SSE}-customer-algorithm`]: 'AES256',
    [`${SSE}-customer-key`]: KEY.toString('base64'),
    [`${SSE}-customer-key-md5`]: createHash('md5').update(KEY).digest('base64'),
  },
};
const SOURCE = 'b'.repeat(32);
const STREAM = { number: 0, sizeBytes: 4, nonce: '0'.repeat(16) };
/** A fake ciphertext of the length that the declared stream needs. */
const BODY = 'x'.repeat(20);
let s3: Harness;

interface Change {
  readonly key?: object;
  readonly facts?: object;
  /** Header overrides. Undefined omits a header. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly principal?: Principal;
}

function wrapped(secretBytes: number): string {
  return encryptBytes(KEY, `SSE-C [] ${SOURCE}/key`, Buffer.alloc(secretBytes)).toString('base64');
}

function callOf({ key, facts, headers, principal = SENDER }: Change): Call {
  const timeMs = s3.clock.wallMs();
  const replica = {
    region: 'far',
    versionId: 'null',
    sequence: timeMs * 2_048 + 4,
    lastModifiedMs: timeMs,
  };
  const attributes = JSON.stringify({ ...plainAttributes(OWNER.canonicalId), replica });
  const all: Change['headers'] = {
    [REPLICA_HEADER]: deflateRawSync(attributes).toString('base64url'),
    [`${SSE}-customer-algorithm`]: 'AES256',
    [WRAPPED_KEY_HEADER]: JSON.stringify({
      wrappedKey: wrapped(48),
      sourceBucketId: SOURCE,
      ...key,
    }),
    [CIPHERTEXT_HEADER]: JSON.stringify({
      etag: 'e'.repeat(32),
      checksum: null,
      streams: [STREAM],
      ...facts,
    }),
    ...headers,
  };
  const sent = Object.entries(all).filter(
    (pair): pair is [string, string] => pair[1] !== undefined,
  );
  return { key: 'key', principal, headers: Object.fromEntries(sent) };
}

const put = (change: Change = {}): Promise<Reply> => s3.put('key', BODY, callOf(change));
const withStream = (change: object): Change => ({ facts: { streams: [{ ...STREAM, ...change }] } });
const NO_FACTS = { [CIPHERTEXT_HEADER]: undefined };

async function createUpload(change: Change): Promise<string> {
  return text(documentOf(await s3.send('CreateMultipartUpload', callOf(change))), 'UploadId')!;
}

function sendPart(uploadId: string, { facts = {}, headers }: Change, body = BODY): Promise<Reply> {
  const others = { [REPLICA_HEADER]: undefined, [WRAPPED_KEY_HEADER]: undefined, ...headers };
  const call = callOf({ facts, headers: others });
  return s3.send('UploadPart', { ...call, query: { uploadId, partNumber: '1' }, body });
}

beforeEach(async () => {
  s3 = await Harness.create(1);
  await s3.send('CreateBucket', { headers: { 'x-amz-bucket-object-lock-enabled': 'true' } });
});

describe('R-25: a tenant that sends a ciphertext to its own bucket', () => {
  it.each<[string, Change]>([
    ['no replica', { headers: { [REPLICA_HEADER]: undefined } }],
    ['no wrapped key', { headers: { [WRAPPED_KEY_HEADER]: undefined } }],
    ['no description', { headers: NO_FACTS }],
    ['a description that is no JSON', { headers: { [CIPHERTEXT_HEADER]: '{' } }],
    ['no algorithm for the policy', { headers: { [`${SSE}-customer-algorithm`]: undefined } }],
    ['another algorithm for the policy', { headers: { [SSE]: 'aws:kms' } }],
    ['a key of the cluster', { key: { mode: 'SSE-S3', bucketKey: 0 } }],
    ['a KMS key', { key: { keyArn: 'arn:aws:kms:r:000000000002:key/k' } }],
    ['a data key that is too short', { key: { wrappedKey: wrapped(5) } }],
    ['a source that is no bucket id', { key: { sourceBucketId: `${SOURCE}/other` } }],
    ['a size below its bytes', withStream({ sizeBytes: 3 })],
    ['a size above its bytes', withStream({ sizeBytes: 5 })],
    [
      'a negative size',
      {
        facts: {
          streams: [
            { ...STREAM, sizeBytes: 8 },
            { ...STREAM, number: 1, sizeBytes: -4 },
          ],
        },
      },
    ],
    ['a size before compression', withStream({ plainBytes: 1 })],
    ['a stream number beyond 32 bits', withStream({ number: 2 ** 32 })],
    ['a nonce that is not one', withStream({ nonce: 'z' })],
    ['no stream', { facts: { streams: [] } }],
    [
      'many streams',
      {
        facts: {
          streams: [STREAM, ...[1, 2].map((number) => ({ ...STREAM, number, sizeBytes: 0 }))],
        },
      },
    ],
    ['a line end in its ETag', { facts: { etag: 'a\r\nb' } }],
    [
      'a checksum of another length',
      { facts: { checksum: { algorithm: 'CRC32', value: 'AA==' } } },
    ],
    ['bytes that were corrupted', { headers: { 'x-amz-checksum-crc32c': 'AAAAAA==' } }],
  ])('is refused, and stores nothing, with %s', async (_, change) => {
    expect(await put(change)).toMatchObject({ status: 400 });
    const listed = documentOf(await s3.send('ListObjectVersions', { bucket: BUCKET }));
    expect(texts(listed, 'Version', 'Key')).toEqual([]);
  });

  it('must be a replication user', async () => {
    expect(await put({ principal: OWNER })).toMatchObject({ status: 403 });
  });

  it('reads no 500 out of bytes that do not decrypt', async () => {
    expect(await put()).toMatchObject({ status: 200 });
    expect(await s3.get('key', WITH_KEY)).toMatchObject({ code: 'InvalidObjectState' });
  });

  it('cannot open a data key that a key of the cluster has wrapped', async () => {
    await s3.bucket('victim');
    await s3.put('key', 'text', { bucket: 'victim' });
    const bucket = (await s3.context.view.bucket('victim'))!;
    const { group, address } = locateObject(bucket, 'key', s3.context);
    const query = { ...address, versionId: null, withBody: false };
    const { encryption } = (await s3.metadata.queryIndex(group, 'GetVersion', query))!.head;
    const stolen = Buffer.concat([Buffer.from(encryption!.wrappedKey, 'base64')], 76);
    const key = { wrappedKey: stolen.toString('base64'), sourceBucketId: bucket.bucketId };
    expect(await put({ key })).toMatchObject({ status: 200 });
    expect(await s3.get('key')).toMatchObject({ code: 'InvalidRequest' });
    expect(await s3.get('key', WITH_KEY)).toMatchObject({ code: 'AccessDenied' });
  });

  it('can add to an upload only the kind of parts that it has announced', async () => {
    const uploadId = await createUpload({ headers: NO_FACTS });
    expect(await sendPart(uploadId, { headers: NO_FACTS })).toMatchObject({ status: 400 });
    expect(await sendPart(uploadId, withStream({ number: 2 }))).toMatchObject({ status: 400 });
    expect(await sendPart(uploadId, withStream({ number: 1 }))).toMatchObject({ status: 200 });
    const ordinary = await s3.send('CreateMultipartUpload', { key: 'key' });
    const ordinaryId = text(documentOf(ordinary), 'UploadId')!;
    expect(await sendPart(ordinaryId, withStream({ number: 1 }))).toMatchObject({ status: 400 });
  });

  it('cannot read a slice as a part', async () => {
    const uploadId = await createUpload({});
    await sendPart(uploadId, { headers: NO_FACTS });
    const call = { ...WITH_KEY, key: 'key', query: { uploadId, partNumber: '1' } };
    expect(await s3.send('GetPart', call)).toMatchObject({ code: 'NoSuchPart' });
  });

  it.each([
    [19, 400],
    [20, 200],
    [21, 400],
  ])('completes slices of %i bytes with the status %i', async (length, status) => {
    const uploadId = await createUpload({});
    const { headers } = await sendPart(uploadId, { headers: NO_FACTS }, 'x'.repeat(length));
    const part = `<Part><PartNumber>1</PartNumber><ETag>${headers['etag']!}</ETag></Part>`;
    const body = `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`;
    const call = { key: 'key', principal: SENDER, query: { uploadId }, body };
    expect(await s3.send('CompleteMultipartUpload', call)).toMatchObject({ status });
  });
});
