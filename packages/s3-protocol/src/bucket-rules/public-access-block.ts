import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** P-5: the flags of S3 Block Public Access, for a bucket or an account. */
export interface PublicAccessBlock {
  readonly blockPublicAcls: boolean;
  readonly ignorePublicAcls: boolean;
  readonly blockPublicPolicy: boolean;
  readonly restrictPublicBuckets: boolean;
}

export interface BucketOwners {
  byCanonicalId(canonicalId: string): {
    /** Block Public Access of the whole account, as JSON. Null when it is not set. */
    readonly publicAccessBlock: string | null;
  } | null;
}

const NOTHING_BLOCKED: PublicAccessBlock = {
  blockPublicAcls: false,
  ignorePublicAcls: false,
  blockPublicPolicy: false,
  restrictPublicBuckets: false,
};

export const EVERYTHING_BLOCKED: PublicAccessBlock = {
  blockPublicAcls: true,
  ignorePublicAcls: true,
  blockPublicPolicy: true,
  restrictPublicBuckets: true,
};

export function bucketAccessBlockOf(bucket: BucketRecord): PublicAccessBlock {
  const stored = storedConfiguration(bucket, 'public-access-block');
  return (stored as PublicAccessBlock | null) ?? NOTHING_BLOCKED;
}

/** The public access block of the account that owns the bucket. */
export function accountAccessBlockOf(
  bucket: BucketRecord,
  accounts: BucketOwners,
): PublicAccessBlock {
  const stored = accounts.byCanonicalId(bucket.owner)?.publicAccessBlock ?? null;
  return stored === null ? NOTHING_BLOCKED : (JSON.parse(stored) as PublicAccessBlock);
}

/** Returns the Block Public Access flags: each is on if the bucket or its account sets it (P-5). */
export function publicAccessBlockOf(
  bucket: BucketRecord,
  accounts: BucketOwners,
): PublicAccessBlock {
  const own = bucketAccessBlockOf(bucket);
  const ofAccount = accountAccessBlockOf(bucket, accounts);
  return {
    blockPublicAcls: own.blockPublicAcls || ofAccount.blockPublicAcls,
    ignorePublicAcls: own.ignorePublicAcls || ofAccount.ignorePublicAcls,
    blockPublicPolicy: own.blockPublicPolicy || ofAccount.blockPublicPolicy,
    restrictPublicBuckets: own.restrictPublicBuckets || ofAccount.restrictPublicBuckets,
  };
}
