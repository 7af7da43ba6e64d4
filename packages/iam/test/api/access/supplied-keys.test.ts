/** A condition key that a policy may rely on is supplied. Any other is refused. */
import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import { STS } from '@aws-sdk/client-sts';
import { callOperation } from '@azimuth/admin';
import { systemClock } from '@azimuth/common';

import { accessTo } from '../../../../admin/test/memory-cluster';
import {
  ClusterGateway,
  refusalOf,
  ROOT,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import { policyText } from '../../access/policy/policy-fixture';

const [Bucket, UserName, PolicyName] = ['photos', 'alice', 'own'];
const ALL = { Effect: 'Allow', Action: '*', Resource: '*' };
const ON_BUCKET = { Principal: '*', Action: 's3:PutObject', Resource: 'arn:aws:s3:::photos/*' };
const denyIf = (key: string, value: string) => ({
  ...ALL,
  Effect: 'Deny',
  Condition: { StringEquals: { [key]: value } },
});

let gateway: ClusterGateway;
let iam: IAM;
let s3: S3;
beforeEach(async () => {
  gateway = await ClusterGateway.start();
  iam = new IAM(gateway.settings(ROOT));
  s3 = new S3({ ...gateway.settings(ROOT), forcePathStyle: true });
  await s3.createBucket({ Bucket });
  await iam.createUser({ UserName });
});
afterEach(() => gateway.close());

async function aliceWith(statement: object) {
  await iam.putUserPolicy({ UserName, PolicyName, PolicyDocument: policyText(ALL, statement) });
  const { AccessKeyId, SecretAccessKey } = (await iam.createAccessKey({ UserName })).AccessKey!;
  return gateway.settings({ accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey! });
}

it('refuses a new policy that fails open, and reports a stored one', async () => {
  const deny = denyIf('s3:BucketTag/tier', 'gold');
  const Policy = policyText({ ...deny, ...ON_BUCKET });
  await expect(aliceWith(deny)).rejects.toThrow('never supplied');
  await expect(s3.putBucketPolicy({ Bucket, Policy })).rejects.toThrow('never supplied');
  const { name, bucketId } = gateway.metadata.view.knownBucket(Bucket)!;
  const stored = { name, bucketId, configuration: 'policy', document: JSON.stringify(Policy) };
  await gateway.metadata.root('SetBucketConfiguration', stored);
  const { policies } = await callOperation(
    accessTo(gateway.metadata, systemClock),
    'ListFailOpenPolicies',
    {},
  );
  expect(policies).toEqual([{ holder: 'bucket photos', key: 's3:buckettag/tier' }]);
});

const PermissionsBoundary = 'arn:aws:iam::aws:policy/IAMReadOnlyAccess';
it.each([
  ['aws:ResourceTag/tier', 'gold'],
  ['iam:ResourceTag/tier', 'gold'],
  ['iam:PermissionsBoundary', PermissionsBoundary],
])('supplies %s of the target', async (key, value) => {
  await iam.createUser({
    UserName: 'bob',
    PermissionsBoundary,
    Tags: [{ Key: 'tier', Value: 'gold' }],
  });
  const alice = new IAM(await aliceWith({ ...denyIf(key, value), Action: 'iam:*' }));
  const grant = (name: string) =>
    alice.attachUserPolicy({ UserName: name, PolicyArn: PermissionsBoundary });
  await grant('alice');
  expect(await refusalOf(grant('bob'))).toBe('AccessDenied');
});

it('supplies s3:ObjectCreationOperation', async () => {
  const Policy = policyText({ ...denyIf('s3:ObjectCreationOperation', 'true'), ...ON_BUCKET });
  await s3.putBucketPolicy({ Bucket, Policy });
  const at = { Bucket, Key: 'cat' };
  const upload = { ...at, UploadId: (await s3.createMultipartUpload(at)).UploadId };
  const { ETag } = await s3.uploadPart({ ...upload, PartNumber: 1, Body: 'x' });
  const MultipartUpload = { Parts: [{ ETag, PartNumber: 1 }] };
  expect(await refusalOf(s3.completeMultipartUpload({ ...upload, MultipartUpload }))).toBe(
    'AccessDenied',
  );
  expect(await refusalOf(s3.putObject({ ...at, Body: 'x' }))).toBe('AccessDenied');
});

it('supplies aws:SourceIdentity along a chain of roles', async () => {
  const RoleName = 'job';
  const { Role } = await iam.createRole({
    RoleName,
    AssumeRolePolicyDocument: trust({ AWS: '*' }),
  });
  const deny = { ...denyIf('aws:SourceIdentity', 'eve'), Action: 's3:*' };
  await iam.putRolePolicy({ RoleName, PolicyName, PolicyDocument: policyText(ALL, deny) });
  let settings = await aliceWith(ALL);
  for (const SourceIdentity of ['eve', undefined]) {
    const input = { RoleArn: Role!.Arn, RoleSessionName: 'job', SourceIdentity };
    const keys = (await new STS(settings).assumeRole(input)).Credentials!;
    settings = gateway.settings({
      accessKeyId: keys.AccessKeyId!,
      secretAccessKey: keys.SecretAccessKey!,
      sessionToken: keys.SessionToken!,
    });
    expect(await refusalOf(new S3(settings).listBuckets())).toBe('AccessDenied');
  }
});
