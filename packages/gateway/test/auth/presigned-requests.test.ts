import {
  CopyObjectCommand,
  CreateBucketCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  UploadPartCommand,
  UploadPartCopyCommand,
} from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';

import { codeOf } from '../support/test-gateway';
import { ClusterGateway } from '../support/cluster-gateway';

const Bucket = 'presigned';
/** A cast target for SDK commands, since `getSignedUrl` is typed for one command class. */
type AnyCommand = Parameters<typeof getSignedUrl>[1];
const STRANGER = '999999999999';

/**
 * The presigner of the AWS SDK moves headers to the query. There they must have the same meaning,
 * because the user of the URL has nothing else.
 */
describe('presigned requests', () => {
  let gateway: ClusterGateway;
  let client: S3Client;

  beforeAll(async () => {
    gateway = await ClusterGateway.start();
    client = gateway.s3();
    await client.send(new CreateBucketCommand({ Bucket }));
    await client.send(new PutObjectCommand({ Bucket, Key: 'source é+', Body: 'of the source' }));
  });

  afterAll(() => gateway.close());

  async function use(
    command: object,
    request: RequestInit,
    options: Parameters<typeof getSignedUrl>[2] = {},
  ): Promise<{ status: number; code: string | null; text: string }> {
    const url = await getSignedUrl(client, command as AnyCommand, options);
    const response = await fetch(url, request);
    const text = await response.text();
    return { status: response.status, code: codeOf(text), text };
  }

  const read = async (Key: string): Promise<string | undefined> =>
    (await client.send(new GetObjectCommand({ Bucket, Key }))).Body?.transformToString();

  it('PUT keeps the metadata, the class and the tags, whatever is uploaded', async () => {
    const Key = 'put';
    const command = new PutObjectCommand({
      Bucket,
      Key,
      Metadata: { colour: 'blue' },
      StorageClass: 'STANDARD_IA',
      Tagging: 'a=b&c=d',
    });
    expect(await use(command, { method: 'PUT', body: 'any body' })).toMatchObject({ status: 200 });
    const found = await client.send(new HeadObjectCommand({ Bucket, Key }));
    expect(found).toMatchObject({
      Metadata: { colour: 'blue' },
      StorageClass: 'STANDARD_IA',
      ContentLength: 8,
      TagCount: 2,
    });
  });

  it('PUT verifies a checksum that was signed', async () => {
    const ChecksumSHA256 = 'uU0nuZNNPgilLlLX2n2r+sSE7+N6U4DukIj3rOLvzek='; // hello world
    const command = new PutObjectCommand({ Bucket, Key: 'sum', ChecksumSHA256 });
    const other = await use(command, { method: 'PUT', body: 'another world' });
    expect(other).toMatchObject({ status: 400, code: 'BadDigest' });
    expect(await use(command, { method: 'PUT', body: 'hello world' })).toMatchObject({
      status: 200,
    });
  });

  it('PUT refuses what it would refuse in a header', async () => {
    const ServerSideEncryption = 'aws:fsx';
    const command = new PutObjectCommand({ Bucket, Key: 'refused', ServerSideEncryption });
    const options = { hoistableHeaders: new Set(['x-amz-server-side-encryption']) };
    const response = await use(command, { method: 'PUT', body: 'x' }, options);
    expect(response).toMatchObject({ status: 400, code: 'InvalidArgument' });
    await expect(read('refused')).rejects.toMatchObject({ name: 'NoSuchKey' });
  });

  it('headers that the presigner was told to leave have to be sent', async () => {
    const command = new PutObjectCommand({ Bucket, Key: 'sent', StorageClass: 'STANDARD_IA' });
    const options = { unhoistableHeaders: new Set(['x-amz-storage-class']) };
    const request = { method: 'PUT', body: 'x' };
    expect(await use(command, request, options)).toMatchObject({ code: 'SignatureDoesNotMatch' });
    const headers = { 'x-amz-storage-class': 'STANDARD_IA' };
    expect(await use(command, { ...request, headers }, options)).toMatchObject({ status: 200 });
  });

  it('CopyObject copies, and never empties its target', async () => {
    const CopySource = `${Bucket}/${encodeURIComponent('source é+')}`;
    const copy = new CopyObjectCommand({ Bucket, Key: 'target', CopySource });
    expect((await use(copy, { method: 'PUT' })).text).toContain('<CopyObjectResult');
    expect(await read('target')).toBe('of the source');
    const missing = new CopyObjectCommand({
      Bucket,
      Key: 'target',
      CopySource: `${Bucket}/missing`,
    });
    expect(await use(missing, { method: 'PUT' })).toMatchObject({ code: 'NoSuchKey' });
    expect(await read('target')).toBe('of the source');
  });

  it('multipart uploads keep what they were begun with, and copy parts', async () => {
    const at = { Bucket, Key: 'upload' };
    const begin = new CreateMultipartUploadCommand({ ...at, StorageClass: 'OUTPOSTS' });
    expect((await use(begin, { method: 'POST' })).status).toBeGreaterThanOrEqual(400);
    const { UploadId } = await client.send(new CreateMultipartUploadCommand(at));
    const part = new UploadPartCommand({ ...at, UploadId, PartNumber: 1 });
    expect(await use(part, { method: 'PUT', body: 'part' })).toMatchObject({ status: 200 });
    const copy = new UploadPartCopyCommand({
      ...at,
      UploadId,
      PartNumber: 2,
      CopySourceRange: 'bytes=0-1',
      CopySource: `${Bucket}/${encodeURIComponent('source é+')}`,
    });
    expect((await use(copy, { method: 'PUT' })).text).toContain('<CopyPartResult');
  });

  it('nothing is done to the bucket of another owner than the one expected', async () => {
    const at = { Bucket, Key: 'source é+', ExpectedBucketOwner: STRANGER };
    const denied = { status: 403, code: 'AccessDenied' };
    expect(await use(new DeleteObjectCommand(at), { method: 'DELETE' })).toMatchObject(denied);
    expect(await use(new GetObjectCommand(at), {})).toMatchObject(denied);
    const put = { method: 'PUT', body: 'x' };
    expect(await use(new PutObjectCommand(at), put)).toMatchObject(denied);
    const versioning = new PutBucketVersioningCommand({
      Bucket,
      ExpectedBucketOwner: STRANGER,
      VersioningConfiguration: { Status: 'Enabled' },
    });
    const body =
      '<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">' +
      '<Status>Enabled</Status></VersioningConfiguration>';
    expect(await use(versioning, { method: 'PUT', body })).toMatchObject({ status: 403 });
    expect(await read('source é+')).toBe('of the source');
  });

  it('G-3: the hash of the payload need not be among the signed headers', async () => {
    const headers = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' };
    const command = new PutObjectCommand({ Bucket, Key: 'unsigned' });
    expect(await use(command, { method: 'PUT', body: 'x', headers })).toMatchObject({
      status: 200,
    });
  });

  it('a header that was not signed is refused beside its parameter', async () => {
    const command = new PutObjectCommand({ Bucket, Key: 'both', ACL: 'private' });
    const request = { method: 'PUT', body: 'x', headers: { 'x-amz-acl': 'private' } };
    expect(await use(command, request)).toMatchObject({ status: 403, code: 'AccessDenied' });
    const other = { ...request, headers: { 'x-amz-acl': 'public-read' } };
    expect(await use(command, other)).toMatchObject({ status: 400, code: 'InvalidArgument' });
  });
});
