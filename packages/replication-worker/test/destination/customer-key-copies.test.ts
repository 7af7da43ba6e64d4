import { createHash, randomBytes } from 'node:crypto';

import {
  CompleteMultipartUploadCommand,
  CopyObjectCommand,
  CreateMultipartUploadCommand,
  DeletePublicAccessBlockCommand,
  GetObjectCommand,
  PutBucketEncryptionCommand,
  PutBucketPolicyCommand,
  PutObjectCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import type { CreateMultipartUploadRequest, GetObjectRequest } from '@aws-sdk/client-s3';
import { systemClock, systemNetwork } from '@azimuth/common';

import { refusalOf } from '../../../gateway/test/support/cluster-gateway';
import { AzimuthDestination } from '../../src/destination/azimuth-destination';
import type { Destination } from '../../src/destination/destination';
import type { DestinationAddress } from '../../src/destination/remote-bucket';
import { S3Destination } from '../../src/destination/s3-destination';
import { BUCKET, customerKey, Region } from './region';

const PART_BYTES = 5 * 1024 ** 2;
const SIZES = { inPartsBytesMin: PART_BYTES, partBytes: PART_BYTES };
const AT = { Bucket: BUCKET, Key: 'é/k', ...customerKey(1) };
const { signal } = new AbortController();
let one: Region;
let two: Region;
let address: DestinationAddress;

beforeEach(async () => {
  [one, two] = [await Region.start(), await Region.start()];
  address = await two.target('azimuth');
});
afterEach(() => Promise.all([one.close(), two.close()]));

async function copy(
  destination: Destination = new AzimuthDestination(
    address,
    { network: systemNetwork, clock: systemClock },
    SIZES,
  ),
): Promise<void> {
  const version = await one.version(AT.Key);
  await destination
    .putVersion(version.head, await one.openContent(version), signal)
    .finally(() => destination.close());
}

async function put(sizeBytes: number): Promise<void> {
  await one.s3.send(new PutObjectCommand({ ...AT, Body: randomBytes(sizeBytes) }));
}

async function setPolicy({ s3 }: Region, statement: object): Promise<void> {
  const Resource = `arn:aws:s3:::${BUCKET}/*`;
  const Statement = [{ Principal: '*', Action: 's3:PutObject', Resource, ...statement }];
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement });
  await s3.send(new PutBucketPolicyCommand({ Bucket: BUCKET, Policy }));
}

/** Uploads by POST form, which yields two encrypted streams, the first ending mid-package. */
async function post(sizeBytes: number): Promise<void> {
  const prefix = 'x-amz-server-side-encryption-customer-';
  await one.s3.send(new DeletePublicAccessBlockCommand({ Bucket: BUCKET }));
  await setPolicy(one, { Effect: 'Allow' });
  const fields = {
    key: AT.Key,
    [`${prefix}algorithm`]: 'AES256',
    [`${prefix}key`]: AT.SSECustomerKey,
    [`${prefix}key-md5`]: AT.SSECustomerKeyMD5,
  };
  const body = new FormData();
  for (const [name, value] of Object.entries(fields)) body.append(name, value);
  body.append('file', new Blob([randomBytes(sizeBytes)]));
  await fetch(`${one.gateway.url}/${BUCKET}`, {
    method: 'POST',
    body,
    headers: { 'x-forwarded-proto': 'https' },
  });
  expect((await one.version(AT.Key)).body?.streams).toHaveLength(2);
}

async function upload(
  sizes: readonly number[],
  checksum: Pick<CreateMultipartUploadRequest, 'ChecksumAlgorithm' | 'ChecksumType'> = {},
): Promise<void> {
  const { UploadId } = await one.s3.send(new CreateMultipartUploadCommand({ ...AT, ...checksum }));
  const Parts = [];
  for (const [index, sizeBytes] of sizes.entries()) {
    const part = {
      ...AT,
      ...checksum,
      UploadId,
      PartNumber: 1 + 7 * index,
      Body: randomBytes(sizeBytes),
    };
    Parts.push({
      PartNumber: part.PartNumber,
      ...(await one.s3.send(new UploadPartCommand(part))),
    });
  }
  await one.s3.send(
    new CompleteMultipartUploadCommand({ ...AT, UploadId, MultipartUpload: { Parts } }),
  );
}

/** All that a client with the key sees. */
async function read({ s3 }: Region, more: Partial<GetObjectRequest> = {}): Promise<object> {
  const { Body, ...response } = await s3.send(
    new GetObjectCommand({ ...AT, ChecksumMode: 'ENABLED', ...more }),
  );
  const sha256 = createHash('sha256')
    .update(await Body!.transformToByteArray())
    .digest('hex');
  return { ...response, sha256, $metadata: null, ReplicationStatus: null };
}

describe('R-25: a version with SSE-C', () => {
  const range = { Range: 'bytes=65530-65541' };
  it.each<[string, () => Promise<void>, readonly Partial<GetObjectRequest>[]]>([
    ['empty', () => put(0), []],
    ['inline', () => put(100), [{ PartNumber: 1 }]],
    ['in a blob', () => put(70_000), [range]],
    ['from a form', () => post(1_500_000), [range]],
    ['large, from a form', () => post(PART_BYTES + 70_000), [{ Range: 'bytes=-140000' }]],
    ['of one empty part', () => upload([0]), [{ PartNumber: 1 }]],
    [
      'in parts',
      () => upload([PART_BYTES + 1, 9], { ChecksumAlgorithm: 'SHA256' }),
      [{ PartNumber: 8 }],
    ],
    [
      'with a CRC of all parts',
      () => upload([9], { ChecksumAlgorithm: 'CRC32', ChecksumType: 'FULL_OBJECT' }),
      [{ PartNumber: 1 }],
    ],
  ])('reads the same in both regions: %s', async (_, write, reads) => {
    await write();
    await copy();
    await copy();
    for (const each of [{}, ...reads]) expect(await read(two, each)).toEqual(await read(one, each));
    expect(await refusalOf(read(two, customerKey(2)))).toBe('AccessDenied');
  });

  it('is the source of a copy there, which belongs to that region', async () => {
    await put(100);
    await copy();
    const source = {
      CopySource: encodeURI(`${BUCKET}/${AT.Key}`),
      CopySourceSSECustomerAlgorithm: 'AES256',
      CopySourceSSECustomerKey: AT.SSECustomerKey,
      CopySourceSSECustomerKeyMD5: AT.SSECustomerKeyMD5,
    };
    const other = { Key: 'other', ...customerKey(2) };
    await two.s3.send(new CopyObjectCommand({ ...AT, ...other, ...source }));
    const { sha256 } = (await read(one)) as { sha256: string };
    expect(await read(two, other)).toMatchObject({ sha256 });
  });

  it.each<[string, () => Promise<unknown>]>([
    [
      'DstCannotTakeSseC',
      () => copy(new S3Destination(address, { network: systemNetwork, clock: systemClock })),
    ],
    [
      'DstNeedsHttps',
      () =>
        copy(
          new AzimuthDestination(
            { ...address, target: { ...address.target, endpoint: 'http://s3.example' } },
            { network: systemNetwork, clock: systemClock },
          ),
        ),
    ],
    [
      'DstBucketBlocksSseC',
      async () => {
        const Rules = [{ BlockedEncryptionTypes: { EncryptionType: ['SSE-C' as const] } }];
        await two.s3.send(
          new PutBucketEncryptionCommand({
            Bucket: BUCKET,
            ServerSideEncryptionConfiguration: { Rules },
          }),
        );
        await copy();
      },
    ],
    [
      'DstPutObjectNotPermitted',
      async () => {
        const Condition = {
          Null: { 's3:x-amz-server-side-encryption-customer-algorithm': 'false' },
        };
        await setPolicy(two, { Effect: 'Deny', Condition });
        await copy();
      },
    ],
  ])('fails by itself with %s', async (reason, attempt) => {
    await put(100);
    await expect(attempt()).rejects.toMatchObject({ scope: 'version', reason });
    expect(await two.find(AT.Key)).toBeNull();
  });
});
