import { PutBucketEncryptionCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { systemClock, systemNetwork } from '@azimuth/common';

import { AzimuthDestination } from '../../src/destination/azimuth-destination';
import type { DestinationAddress } from '../../src/destination/remote-bucket';
import { BUCKET, expectCopy, Region } from './region';
import type { StoredVersion } from './region';

const { signal } = new AbortController();
let one: Region;
let two: Region;
let address: DestinationAddress;
let mayDecrypt: boolean;

beforeEach(async () => {
  [one, two] = [await Region.start(), await Region.start()];
  mayDecrypt = true;
  address = await two.target('azimuth');
  const Rules = [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'aws:kms' as const } }];
  await one.s3.send(
    new PutBucketEncryptionCommand({
      Bucket: BUCKET,
      ServerSideEncryptionConfiguration: { Rules },
    }),
  );
  await one.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key: 'whole', Body: 'secret' }));
});
afterEach(() => Promise.all([one.close(), two.close()]));

async function copy(
  { head, body }: StoredVersion,
  kmsKeyId: string | undefined,
  endpoint = address.target.endpoint,
): Promise<void> {
  const content = await one.openContent({ head, body }, kmsKeyId, mayDecrypt);
  const destination = new AzimuthDestination(
    { ...address, target: { ...address.target, endpoint } },
    { network: systemNetwork, clock: systemClock },
  );
  await destination.putVersion(head, content, signal).finally(() => destination.close());
}

it('R-8: a copy has the key of its destination, and the ETag of its source', async () => {
  for (const version of [await one.version('whole'), await one.putInParts('parts')]) {
    await copy(version, 'alias/aws/s3');
    await expectCopy([one, two], version);
  }
});

it('R-23: makes no copy that the policy of the key forbids', async () => {
  mayDecrypt = false;
  await expect(copy(await one.version('whole'), 'alias/aws/s3')).rejects.toMatchObject({
    scope: 'version',
    reason: 'SrcGetObjectNotPermitted',
  });
});

it.each([
  ['SrcObjectNotEligible', undefined, undefined],
  ['DstKmsKeyNotFound', 'alias/none', undefined],
  ['DstNeedsHttps', 'alias/aws/s3', 'http://s3.example'],
])('makes no copy with less protection: %s', async (reason, kmsKeyId, endpoint) => {
  await expect(copy(await one.version('whole'), kmsKeyId, endpoint)).rejects.toMatchObject({
    scope: 'version',
    reason,
  });
  expect(await two.find('whole')).toBeNull();
});
