/** Tests point-in-time reads through a full gateway, with the AWS SDK. */
import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import { STS } from '@aws-sdk/client-sts';
import { callOperation } from '@azimuth/admin';
import type { InputOf, OperationName } from '@azimuth/admin';
import { systemClock } from '@azimuth/common';
import { AT_HEADER, COPY_SOURCE_AT_HEADER } from '@azimuth/s3-protocol';

import { accessTo } from '../../../../admin/test/memory-cluster';
import { allow, ClusterGateway, refusalOf, ROOT } from '../../support/cluster-gateway';
import type { Keys } from '../../support/cluster-gateway';

const [Bucket, Key] = ['photos', 'cat'];
const OLD = 'an old cat, too large to be inline '.repeat(9);
let gateway: ClusterGateway;
let s3: S3;
let oldId: string;
let then: string;

function admin<Name extends OperationName>(name: Name, input: InputOf<Name>) {
  return callOperation(accessTo(gateway.metadata, systemClock), name, input);
}

/** Returns a point in time that includes all changes so far, and no later one. */
async function mark(): Promise<string> {
  const nowMs = Date.now() + 1;
  while (Date.now() <= nowMs) await s3.headBucket({ Bucket });
  return new Date(nowMs).toISOString();
}

function at(time: string, header: string = AT_HEADER, keys: Keys = ROOT): S3 {
  const client = new S3({ ...gateway.settings(keys), forcePathStyle: true });
  client.middlewareStack.add(
    (next) => (args) => {
      (args.request as { headers: Record<string, string> }).headers[header] = time;
      return next(args);
    },
    { step: 'build' },
  );
  return client;
}

const textOf = async (client: S3, key = Key) =>
  (await client.getObject({ Bucket, Key: key })).Body!.transformToString();

async function userWith(PolicyDocument: string): Promise<Keys> {
  const [iam, UserName] = [new IAM(gateway.settings(ROOT)), 'ada'];
  await iam.createUser({ UserName });
  await iam.putUserPolicy({ UserName, PolicyName: 'own', PolicyDocument });
  const { AccessKeyId, SecretAccessKey } = (await iam.createAccessKey({ UserName })).AccessKey!;
  return { accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey! };
}

beforeEach(async () => {
  gateway = await ClusterGateway.start();
  s3 = new S3({ ...gateway.settings(ROOT), forcePathStyle: true });
  await s3.createBucket({ Bucket });
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  oldId = (await s3.putObject({ Bucket, Key, Body: OLD, Tagging: 'age=old' })).VersionId!;
  await s3.putObject({ Bucket, Key: 'pets/dog', Body: 'dog' });
  then = await mark();
  await s3.putObject({ Bucket, Key, Body: 'new' });
  await s3.deleteObject({ Bucket, Key: 'pets/dog' });
  await s3.putObject({ Bucket, Key: 'later/bird', Body: 'bird' });
});
afterEach(() => gateway.close());

it('V-26: GET, HEAD, both lists and a copy show the bucket as it was', async () => {
  const past = at(then);
  expect([await textOf(past), await textOf(past, 'pets/dog')]).toEqual([OLD, 'dog']);
  expect(await past.headObject({ Bucket, Key })).toMatchObject({ VersionId: oldId });
  expect(await refusalOf(textOf(past, 'later/bird'))).toBe('NoSuchKey');
  const folder = { Contents: [{ Key, Size: OLD.length }], CommonPrefixes: [{ Prefix: 'pets/' }] };
  expect(await past.listObjects({ Bucket, Delimiter: '/' })).toMatchObject(folder);
  const first = await past.listObjectsV2({ Bucket, MaxKeys: 1 });
  const rest = await past.listObjectsV2({ Bucket, ContinuationToken: first.NextContinuationToken });
  expect([first, rest]).toMatchObject([
    { Contents: [{ Key }] },
    { Contents: [{ Key: 'pets/dog' }], IsTruncated: false },
  ]);
  await at(then, COPY_SOURCE_AT_HEADER).copyObject({ Bucket, Key, CopySource: `${Bucket}/${Key}` });
  expect(await textOf(s3)).toBe(OLD);
  expect((await s3.getObjectTagging({ Bucket, Key })).TagSet).toEqual([
    { Key: 'age', Value: 'old' },
  ]);
});

function deleteVersion(key: string, versionId: string | null = null) {
  const { metadata } = gateway;
  const { bucketId, owner } = metadata.view.knownBucket(Bucket)!;
  const marker = {
    bucketId,
    owner,
    versioning: 'enabled',
    versionId,
    precondition: null,
    tracking: { account: owner, author: 'test', hasWindow: false },
  } as const;
  return metadata.index('index-0', 'DeleteVersion', { ...marker, key });
}

it('V-26: a key with too many versions to pass gets a clear error', async () => {
  const ids: (string | null)[] = [];
  while (ids.length < 2_050) ids.unshift((await deleteVersion(Key)).versionId);
  for (const versionId of ids) await deleteVersion(Key, versionId);
  const past = at(await mark());
  for (const read of [() => textOf(past), () => past.listObjectsV2({ Bucket })])
    expect(await refusalOf(read())).toBe('InvalidRequest');
});

it('V-26: a list passes any number of later keys, and has no empty page', async () => {
  for (let number = 0; number < 2_100; number += 1) await deleteVersion(`pets/a${number}`);
  const page = await at(then).listObjects({ Bucket, Marker: Key, Delimiter: '/' });
  expect(page).toMatchObject({ CommonPrefixes: [{ Prefix: 'pets/' }], IsTruncated: false });
});

it('V-27: it needs the permissions for versions, also those for the version that it finds', async () => {
  const statements = [
    {
      Effect: 'Allow',
      Action: ['s3:GetObjectVersion', 's3:ListBucket', 's3:PutObject*'],
      Resource: '*',
    },
    {
      Effect: 'Deny',
      Action: 's3:*',
      Resource: '*',
      Condition: { StringEquals: { 's3:VersionId': oldId } },
    },
  ];
  const keys = await userWith(JSON.stringify({ Version: '2012-10-17', Statement: statements }));
  const [past, copier] = [at(then, AT_HEADER, keys), at(then, COPY_SOURCE_AT_HEADER, keys)];
  expect(await textOf(past, 'pets/dog')).toBe('dog');
  const refused = [
    textOf(past),
    textOf(past, 'later/bird'),
    past.listObjectsV2({ Bucket }),
    copier.copyObject({
      Bucket,
      Key: 'copy',
      CopySource: `${Bucket}/${Key}`,
      TaggingDirective: 'REPLACE',
    }),
  ];
  expect(await Promise.all(refused.map(refusalOf))).toEqual(refused.map(() => 'AccessDenied'));
});

it('V-27: the permission for the present object is not enough', async () => {
  const keys = await userWith(allow(['s3:GetObject', 's3:PutObject']));
  expect(await refusalOf(textOf(at(then, AT_HEADER, keys), 'pets/dog'))).toBe('AccessDenied');
  const copy = { Bucket, Key: 'copy', CopySource: `${Bucket}/pets/dog` };
  expect(await refusalOf(at(then, COPY_SOURCE_AT_HEADER, keys).copyObject(copy))).toBe(
    'AccessDenied',
  );
});

it('V-28: a wrong time, or an operation that takes none, is refused', async () => {
  for (const time of [
    '',
    'yesterday',
    then.slice(0, -1),
    '2999-01-01T00:00:00Z',
    '2001-01-01T00:00:00Z',
  ]) {
    expect(await refusalOf(textOf(at(time)))).toBe('InvalidArgument');
    expect(await refusalOf(at(time).listObjectsV2({ Bucket }))).toBe('InvalidArgument');
  }
  const past = at(then);
  expect(await refusalOf(past.getObject({ Bucket, Key, VersionId: oldId }))).toBe(
    'InvalidArgument',
  );
  const others = [
    past.deleteObject({ Bucket, Key }),
    past.getObjectTagging({ Bucket, Key }),
    past.listObjectVersions({ Bucket }),
  ];
  expect(await Promise.all(others.map(refusalOf))).toEqual(others.map(() => 'NotImplemented'));
  await s3.createBucket({ Bucket: 'plain' });
  expect(await refusalOf(at(await mark()).listObjectsV2({ Bucket: 'plain' }))).toBe(
    'InvalidArgument',
  );
});

it('V-29: a version that is gone gets an error, and not an older one', async () => {
  const { VersionId } = await s3.headObject({ Bucket, Key });
  const past = at(await mark());
  await s3.deleteObject({ Bucket, Key, VersionId });
  expect(await refusalOf(textOf(past))).toBe('NoSuchVersion');
  expect((await past.listObjectsV2({ Bucket })).Contents).toMatchObject([{ Key: 'later/bird' }]);
});

it('V-31: S3 does not show what a window keeps, but the quota counts it', async () => {
  await admin('SetRecoveryWindow', { bucket: Bucket, days: 1 });
  await admin('SetQuota', { name: Bucket, bytes: OLD.length + 20 });
  await s3.deleteObject({ Bucket, Key, VersionId: oldId });
  expect(await refusalOf(s3.getObject({ Bucket, Key, VersionId: oldId }))).toBe('NoSuchVersion');
  expect((await s3.listObjectVersions({ Bucket, Prefix: Key })).Versions).toHaveLength(1);
  expect(await textOf(at(then))).toBe(OLD);
  expect(await refusalOf(s3.putObject({ Bucket, Key, Body: OLD }))).toBe('QuotaExceeded');
  expect(await admin('GetBucketHistory', { bucket: Bucket })).toMatchObject({
    authors: [{ author: ROOT.accessKeyId, overwrites: 1, deletes: 1, versionDeletes: 1 }],
  });
});

it('V-31: deleting the bucket does not free the quota of its account', async () => {
  await admin('SetDefaultRecoveryWindow', { days: 1 });
  const { Account = '' } = await new STS(gateway.settings(ROOT)).getCallerIdentity({});
  await admin('SetQuota', { name: Account, account: true, bytes: 2 * OLD.length + 20 });
  await s3.createBucket({ Bucket: 'brief' });
  await s3.putObject({ Bucket: 'brief', Key, Body: OLD });
  await s3.deleteObject({ Bucket: 'brief', Key });
  await s3.deleteBucket({ Bucket: 'brief' });
  expect(await refusalOf(s3.putObject({ Bucket, Key, Body: OLD }))).toBe('QuotaExceeded');
});
