import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

export type RequestPayer = 'BucketOwner' | 'Requester';

/** True if the bucket has Requester Pays enabled and the account is not its owner. */
export function paysForRequests(bucket: BucketRecord, canonicalId: string): boolean {
  return (
    storedConfiguration(bucket, 'request-payment') === 'Requester' && canonicalId !== bucket.owner
  );
}
