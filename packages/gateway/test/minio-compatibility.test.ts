/** The setting `minioCompatibility` of docs/from-minio.md. */
import { createHmac } from 'node:crypto';

import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';

import { allow, ClusterGateway, refusalOf, ROOT } from './support/cluster-gateway';

const Bucket = 'photos';
const AT = { Bucket, Key: 'key' };
const PUBLIC = { ...AT, ACL: 'public-read', Body: 'x' } as const;
const ALLOWED = 'it was allowed';
let gateway: ClusterGateway;

afterEach(() => gateway.close());

function client(more = {}, keys = ROOT): S3 {
  return new S3({
    ...gateway.settings(keys),
    requestChecksumCalculation: 'WHEN_REQUIRED',
    ...more,
  });
}

async function start(minioCompatibility = true): Promise<S3> {
  gateway = await ClusterGateway.start({ minioCompatibility });
  const s3 = client();
  await s3.createBucket({ Bucket, ObjectLockEnabledForBucket: true });
  await s3.putObject({ ...AT, Body: 'x' });
  return s3;
}

async function abortAfterCompletion(s3: S3): Promise<void> {
  const upload = { ...AT, UploadId: (await s3.createMultipartUpload(AT)).UploadId };
  const { ETag } = await s3.uploadPart({ ...upload, PartNumber: 1, Body: 'part' });
  await s3.completeMultipartUpload({
    ...upload,
    MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] },
  });
  await s3.abortMultipartUpload(upload);
  expect(await (await s3.getObject(AT)).Body?.transformToString()).toBe('part');
}

async function listWithSignatureV2(): Promise<void> {
  const date = new Date().toUTCString();
  const hmac = createHmac('sha1', ROOT.secretAccessKey).update(`GET\n\n\n${date}\n/`);
  const authorization = `AWS ${ROOT.accessKeyId}:${hmac.digest('base64')}`;
  const response = await fetch(gateway.url, { headers: { date, authorization } });
  const name = /<Code>(\w+)/.exec(await response.text())?.[1];
  if (!response.ok) throw Object.assign(new Error(), { name });
}

const NO_ACLS = 'AccessControlListNotSupported';
const ELSEWHERE = { CreateBucketConfiguration: { LocationConstraint: 'us-west-2' } } as const;
const REQUESTS: [rejection: string, send: (s3: S3) => Promise<unknown>][] = [
  ['AuthorizationHeaderMalformed', () => client({ region: 'auto' }).listObjectsV2({ Bucket })],
  ['IllegalLocationConstraintException', (s3) => s3.createBucket({ Bucket: 'far', ...ELSEWHERE })],
  ['InvalidBucketAclWithObjectOwnership', (s3) => s3.createBucket({ ...PUBLIC, Bucket: 'open' })],
  [NO_ACLS, (s3) => s3.putObject(PUBLIC)],
  [NO_ACLS, (s3) => s3.createMultipartUpload(PUBLIC)],
  [NO_ACLS, (s3) => s3.copyObject({ ...PUBLIC, Key: 'copy', CopySource: 'photos/key' })],
  [NO_ACLS, (s3) => s3.putObjectAcl({ ...AT, ACL: 'private' })],
  [NO_ACLS, (s3) => s3.putBucketAcl({ Bucket, ACL: 'private' })],
  ['NoSuchUpload', abortAfterCompletion],
  ['NoSuchUpload', (s3) => s3.abortMultipartUpload({ ...AT, UploadId: 'begun-on-minio' })],
  ['InvalidRequest', (s3) => s3.putObject({ ...AT, Body: 'x', ObjectLockLegalHoldStatus: 'ON' })],
  ['InvalidRequest', listWithSignatureV2],
];

it.each([false, true])('accepts what MinIO accepts only with the setting: %s', async (isOn) => {
  const s3 = await start(isOn);
  const outcomes = [];
  for (const [, send] of REQUESTS) outcomes.push(await refusalOf(send(s3)));
  expect(outcomes).toEqual(REQUESTS.map(([rejection]) => (isOn ? ALLOWED : rejection)));
});

function enableAcls(s3: S3, name = Bucket): Promise<unknown> {
  const Rules = [{ ObjectOwnership: 'ObjectWriter' } as const];
  return s3.putBucketOwnershipControls({ Bucket: name, OwnershipControls: { Rules } });
}

it('an ignored ACL makes nothing public, even after ACLs are enabled', async () => {
  const s3 = await start();
  const open = { ...PUBLIC, Bucket: 'open' };
  await s3.createBucket(open);
  await s3.putObject(open);
  expect(await refusalOf(s3.putObjectAcl(open))).toBe(NO_ACLS);
  await enableAcls(s3, 'open');
  expect(await refusalOf(s3.putObject(open))).toBe('AccessDenied');
  await s3.deletePublicAccessBlock(open);
  for (const path of ['open', 'open/key'])
    expect((await fetch(`${gateway.url}/${path}`)).status).toBe(403);
});

it('a user can do only what the policies allow', async () => {
  const s3 = await start();
  const [iam, UserName] = [new IAM(gateway.settings(ROOT)), 'writer'];
  await iam.createUser({ UserName });
  await iam.putUserPolicy({ UserName, PolicyName: 'put', PolicyDocument: allow('s3:PutObject') });
  const Condition = { StringEquals: { 's3:x-amz-acl': 'public-read-write' } };
  const Statement = [{ Effect: 'Deny', Action: 's3:PutObject', Resource: '*', Condition }];
  const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
  await iam.putUserPolicy({ UserName, PolicyName: 'deny', PolicyDocument });
  const key = (await iam.createAccessKey({ UserName })).AccessKey!;
  const user = client({}, { accessKeyId: key.AccessKeyId!, secretAccessKey: key.SecretAccessKey! });

  await user.putObject(PUBLIC);
  const outcomes = [
    await refusalOf(user.putObject({ ...PUBLIC, ACL: 'public-read-write' })),
    await refusalOf(user.putObjectAcl({ ...AT, ACL: 'private' })),
    await refusalOf(user.abortMultipartUpload({ ...AT, UploadId: 'unknown' })),
  ];
  await enableAcls(s3);
  await s3.deletePublicAccessBlock({ Bucket });
  outcomes.push(await refusalOf(user.putObject(PUBLIC)));
  expect(outcomes).toEqual(Array(4).fill('AccessDenied'));
});

it('a signature for another region is still verified', async () => {
  await start();
  const forger = client({ region: 'auto' }, { ...ROOT, secretAccessKey: 'wrong' });
  expect(await refusalOf(forger.listBuckets())).toBe('SignatureDoesNotMatch');
});
