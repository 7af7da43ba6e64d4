/** `undelete --as` must not lift a restriction that names the old bucket. */
import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import { callOperation } from '@azimuth/admin';
import { systemClock } from '@azimuth/common';

import { accessTo } from '../../../../admin/test/memory-cluster';
import { ClusterGateway, refusalOf, ROOT } from '../../../../gateway/test/support/cluster-gateway';
import { policyText } from '../../access/policy/policy-fixture';

const SECRETS = 'arn:aws:s3:::photos/secret*';
const ALLOW = { Effect: 'Allow', Action: 's3:PutObject' };
const ALL = { ...ALLOW, Resource: '*' };
const DENY = { ...ALLOW, Effect: 'Deny', Resource: SECRETS };
const OLD_ONLY = { ...ALLOW, Resource: 'arn:aws:s3:::photos/*' };

let gateway: ClusterGateway;
beforeEach(async () => (gateway = await ClusterGateway.start()));
afterEach(() => gateway.close());

it.each<[string, string, object[], object[], string[]]>([
  ['a Deny of the bucket', 'photos', [ALL], [DENY], ['cat']],
  ['a Deny of the bucket under its second name', 'first', [ALL], [DENY], ['cat']],
  [
    'a NotResource of the bucket',
    'photos',
    [OLD_ONLY],
    [{ ...ALLOW, NotResource: SECRETS }],
    ['cat'],
  ],
  ['a grant of the bucket', 'photos', [DENY], [OLD_ONLY], ['cat']],
  ['a Deny of the user', 'photos', [ALL, DENY], [], ['cat']],
  ['a NotResource of the user', 'photos', [{ ...ALLOW, NotResource: SECRETS }], [], ['cat']],
  ['no grant of the user', 'photos', [OLD_ONLY], [], []],
])('a renamed bucket keeps %s', async (_, firstName, ofUser, ofBucket, writable) => {
  await gateway.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
  const cluster = accessTo(gateway.metadata, systemClock);
  const s3Of = (keys = ROOT) => new S3({ ...gateway.settings(keys), forcePathStyle: true });
  const [s3, iam, UserName] = [s3Of(), new IAM(gateway.settings(ROOT)), 'alice'];
  const rename = async (bucket: string, as: string) => {
    await s3.deleteBucket({ Bucket: bucket });
    await callOperation(cluster, 'UndeleteBucket', { bucket, as });
  };
  await callOperation(cluster, 'SetDefaultRecoveryWindow', { days: 1 });
  await s3.createBucket({ Bucket: firstName });
  await rename(firstName, 'photos');
  const Principal = { AWS: (await iam.createUser({ UserName })).User!.Arn };
  await iam.putUserPolicy({ UserName, PolicyName: 'own', PolicyDocument: policyText(...ofUser) });
  const Policy = policyText(...ofBucket.map((each) => ({ ...each, Principal })));
  if (ofBucket.length > 0) await s3.putBucketPolicy({ Bucket: 'photos', Policy });
  await rename('photos', 'back');

  const { AccessKeyId, SecretAccessKey } = (await iam.createAccessKey({ UserName })).AccessKey!;
  const alice = s3Of({ accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey! });
  for (const Key of ['cat', 'secret'])
    expect(await refusalOf(alice.putObject({ Bucket: 'back', Key, Body: 'x' }))).toBe(
      writable.includes(Key) ? 'it was allowed' : 'AccessDenied',
    );
});
