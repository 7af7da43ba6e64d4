import { IAM } from '@aws-sdk/client-iam';
import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '@azimuth/common';
import { auditBuckets, baselineSchema } from '@azimuth/jobs';
import type { AuditedBucket } from '@azimuth/jobs';

import { allow, ClusterGateway, ROOT } from '../../../../gateway/test/support/cluster-gateway';

const Bucket = 'audited';
let gateway: ClusterGateway;
let s3: S3;

beforeEach(async () => {
  gateway = await ClusterGateway.start();
  s3 = new S3(gateway.settings(ROOT));
  await s3.createBucket({ Bucket });
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  const { name, bucketId } = gateway.metadata.view.knownBucket(Bucket)!;
  await gateway.metadata.root('SetRecoveryWindow', { name, bucketId, days: 7 });
});
afterEach(() => gateway.close());

async function audit(...rules: object[]): Promise<AuditedBucket> {
  const { metadata } = gateway;
  // This cluster has no disks.
  const baseline = baselineSchema.parse({
    rules: [{ buckets: '*', accept: ['durability'] }, ...rules],
  });
  return (
    await auditBuckets({ metadata, view: metadata.view, clock: systemClock }, baseline).next()
  ).value as AuditedBucket;
}

const findings = async (...rules: object[]) =>
  (await audit(...rules)).findings.map(({ severity, check }) => `${severity} ${check}`);

it.each([
  ['s3:GetObject', 'high'],
  ['s3:Put*', 'critical'],
])('rates %s for everybody as %s, until it is blocked', async (Action, severity) => {
  const { PublicAccessBlockConfiguration } = await s3.getPublicAccessBlock({ Bucket });
  await s3.deletePublicAccessBlock({ Bucket });
  await s3.putBucketPolicy({
    Bucket,
    Policy: JSON.stringify({
      Statement: { Effect: 'Allow', Principal: '*', Action, Resource: `arn:aws:s3:::${Bucket}/*` },
    }),
  });
  expect(await findings()).toEqual([`${severity} public`, 'low blockPublicAccess']);
  await s3.putPublicAccessBlock({ Bucket, PublicAccessBlockConfiguration });
  expect(await findings()).toEqual([]);
});

it('finds a public ACL', async () => {
  await s3.deletePublicAccessBlock({ Bucket });
  await s3.putBucketOwnershipControls({
    Bucket,
    OwnershipControls: { Rules: [{ ObjectOwnership: 'ObjectWriter' }] },
  });
  await s3.putBucketAcl({ Bucket, ACL: 'authenticated-read' });
  expect(await findings()).toContain('high public');
});

it('finds a key that is about to be destroyed', async () => {
  const kms = new KMS(gateway.settings(ROOT));
  const { KeyId } = (await kms.createKey({})).KeyMetadata!;
  await s3.putBucketEncryption({
    Bucket,
    ServerSideEncryptionConfiguration: {
      Rules: [
        { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'aws:kms', KMSMasterKeyID: KeyId } },
      ],
    },
  });
  await kms.scheduleKeyDeletion({ KeyId });
  expect((await audit()).findings[0]?.mend).toContain(`cancel-key-deletion --key-id ${KeyId}`);
});

it('compares with the last matching rule of the baseline, and refuses a mistyped one', async () => {
  const strict = { buckets: 'aud*', logging: true, objectLock: 'COMPLIANCE' };
  expect(await findings(strict, { buckets: 'other', quota: true })).toEqual([
    'high objectLock',
    'high logging',
  ]);
  expect(await findings(strict, { buckets: Bucket, logging: false })).toEqual(['high objectLock']);
  await expect(findings({ buckets: '*', loging: true })).rejects.toThrow('loging');
});

it.each([
  ['*', true],
  ['aud*', true],
  ['audited/home/${aws:username}/*', true],
  ['audited-too/*', false],
  ['audit', false],
  ['audited', true],
  ['aud/*', false],
  ['audited?', true],
])('a group policy for %s reaches the bucket: %s', async (resource, reaches) => {
  const iam = new IAM(gateway.settings(ROOT));
  const [UserName, GroupName] = ['alice', 'readers'];
  const { User } = await iam.createUser({ UserName });
  await iam.createGroup({ GroupName });
  await iam.addUserToGroup({ UserName, GroupName });
  await iam.putGroupPolicy({
    GroupName,
    PolicyName: 'p',
    PolicyDocument: allow('s3:Get*', `arn:aws:s3:::${resource}`),
  });
  const alice = { who: User!.Arn, rights: ['read'], why: 'policy p of group readers' };
  expect((await audit()).reach).toMatchObject([{ why: 'owner' }, ...(reaches ? [alice] : [])]);
});

it('recommends a recovery window', async () => {
  const { name, bucketId } = gateway.metadata.view.knownBucket(Bucket)!;
  await gateway.metadata.root('SetRecoveryWindow', { name, bucketId, days: null });
  expect(await findings()).toEqual(['low recoveryWindow']);
});
