import type { BucketRecord } from '@azimuth/records';
import {
  bucketConfiguration,
  outagePolicyOf,
  ownershipOf,
  paysForRequests,
  publicAccessBlockOf,
} from '@azimuth/s3-protocol';

const OWNER = 'a'.repeat(64);

/** A bucket with configurations as they are stored. Their format must stay readable. */
function bucketWith(configurations: BucketRecord['configurations']): BucketRecord {
  return {
    name: 'bucket',
    bucketId: '0'.repeat(32),
    createdMs: 0,
    owner: OWNER,
    versioning: 'unversioned',
    configurations,
    deletingSinceMs: null,
    deletionMark: 0,
  };
}

const accountsWith = (publicAccessBlock: string | null) => ({
  byCanonicalId: (id: string) => (id === OWNER ? { publicAccessBlock } : null),
});

describe('the stored configurations of a bucket', () => {
  it('decide like a bucket from before they existed when there are none', () => {
    const bucket = bucketWith({});
    expect(bucketConfiguration(bucket, 'cors')).toBeNull();
    expect(outagePolicyOf(bucket)).toBe('reduced');
    expect(ownershipOf(bucket)).toBe('ObjectWriter');
    expect(paysForRequests(bucket, 'other')).toBe(false);
    expect(Object.values(publicAccessBlockOf(bucket, accountsWith(null)))).not.toContain(true);
  });

  it('are read from JSON', () => {
    const bucket = bucketWith({
      'outage-policy': '"strict"',
      ownership: '"BucketOwnerEnforced"',
      'request-payment': '"Requester"',
    });
    expect(outagePolicyOf(bucket)).toBe('strict');
    expect(ownershipOf(bucket)).toBe('BucketOwnerEnforced');
    expect([paysForRequests(bucket, 'other'), paysForRequests(bucket, OWNER)]).toEqual([
      true,
      false,
    ]);
  });

  it('P-5: a public access flag is on when the bucket or its account sets it', () => {
    const off = { ignorePublicAcls: false, restrictPublicBuckets: false };
    const own = { ...off, blockPublicAcls: true, blockPublicPolicy: false };
    const ofAccount = { ...off, blockPublicAcls: false, blockPublicPolicy: true };
    const bucket = bucketWith({ 'public-access-block': JSON.stringify(own) });
    expect(publicAccessBlockOf(bucket, accountsWith(JSON.stringify(ofAccount)))).toEqual({
      ...off,
      blockPublicAcls: true,
      blockPublicPolicy: true,
    });
  });
});
