import { IAM } from '@aws-sdk/client-iam';
import { KMS } from '@aws-sdk/client-kms';
import { S3 } from '@aws-sdk/client-s3';
import { STS } from '@aws-sdk/client-sts';
import { IdentityTable } from '@azimuth/cluster-client';

import { ClusterGateway, ROOT } from '../../../../gateway/test/support/cluster-gateway';

it('a gateway that has not heard of the identities returns 503, and denies none of them', async () => {
  const gateway = await ClusterGateway.start();
  const root = gateway.settings(ROOT);
  await new IAM(root).createUser({ UserName: 'alice' });
  const key = (await new IAM(root).createAccessKey({ UserName: 'alice' })).AccessKey!;
  const session = (await new STS(root).getSessionToken({})).Credentials!;
  const callers = [key, session].map((each) =>
    gateway.settings({
      accessKeyId: each.AccessKeyId!,
      secretAccessKey: each.SecretAccessKey!,
      ...('SessionToken' in each && { sessionToken: each.SessionToken! }),
    }),
  );
  const nothing = IdentityTable.of(0, []);
  Object.assign(gateway.metadata.view, { ageMs: () => Infinity, identities: () => nothing });

  const outcomes = await Promise.allSettled([
    new IAM(root).getUser({ UserName: 'alice' }),
    new STS(root).getSessionToken({}),
    ...callers.flatMap((caller) => [
      new S3(caller).listBuckets({}),
      new STS(caller).getCallerIdentity({}),
      new KMS(caller).listKeys({}),
    ]),
  ]);
  await gateway.close();
  expect(outcomes).toMatchObject(Array(8).fill({ reason: { $metadata: { httpStatusCode: 503 } } }));
});
