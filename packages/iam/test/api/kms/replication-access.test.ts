import { IAM } from '@aws-sdk/client-iam';
import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '@azimuth/common';
import {
  chooseReplicator,
  clusterRootPrincipal,
  principalOfUser,
  replicationKeyGuard,
} from '@azimuth/iam';
import type { Principal } from '@azimuth/iam';

import {
  allow,
  CLUSTER_ID,
  CLUSTER_REGION,
  ClusterGateway,
  ROOT,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';

const OWNER = clusterRootPrincipal(CLUSTER_ID);

it('R-23: replication decrypts with the rights of its role, or else of the author of its rules', async () => {
  const gateway = await ClusterGateway.start();
  const [settings, { view }] = [gateway.settings(ROOT), gateway.metadata];
  const [iam, kms] = [new IAM(settings), new KMS(settings)];
  await new S3({ ...settings, forcePathStyle: true }).createBucket({ Bucket: 'source' });
  const KeyId = (await kms.createKey({})).KeyMetadata!.Arn!;
  const AssumeRolePolicyDocument = trust({ AWS: OWNER.accountId });
  const role = (await iam.createRole({ RoleName: 'r', AssumeRolePolicyDocument })).Role!.Arn!;
  await iam.createUser({ UserName: 'alice' });
  const alice = principalOfUser(OWNER, view.identities().list('user', '')[0]!);
  const guard = replicationKeyGuard({
    clusterId: CLUSTER_ID,
    region: CLUSTER_REGION,
    view,
    clock: systemClock,
  });
  const may = async (role: string, author: Principal) => {
    const replicator = chooseReplicator(role, author, view.identities());
    const replication = JSON.stringify({ role, replicator, rules: [] });
    const bucket = { ...view.knownBucket('source')!, configurations: { replication } };
    return guard(bucket, await gateway.keys().kms.keyring.resolve('', KeyId), {});
  };
  const decrypt = { PolicyName: 'p', PolicyDocument: allow('kms:Decrypt') };

  expect([await may('', OWNER), await may('', alice), await may(role, OWNER)]).toEqual([
    true,
    false,
    false,
  ]);
  await iam.putRolePolicy({ RoleName: 'r', ...decrypt });
  expect([await may(role, alice), await may(role.replace('/', '/other/'), alice)]).toEqual([
    true,
    false,
  ]);
  await iam.putUserPolicy({ UserName: 'alice', ...decrypt });
  expect(await may('', alice)).toBe(true);
  const Statement = [
    { Effect: 'Allow', Principal: { AWS: OWNER.accountId }, Action: 'kms:*', Resource: '*' },
    { Effect: 'Deny', Principal: '*', Action: 'kms:Decrypt', Resource: '*' },
  ];
  await kms.putKeyPolicy({ KeyId, Policy: JSON.stringify({ Version: '2012-10-17', Statement }) });
  expect([await may('', OWNER), await may(role, alice)]).toEqual([false, false]);
  await gateway.close();
});
