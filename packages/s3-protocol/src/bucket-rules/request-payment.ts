import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

export type RequestPayer = 'BucketOwner' | 'Requester';

/** True when the requester pays, and this account is not the owner, who always pays. */
export function paysForRequests(bucket: BucketRecord, canonicalId: string): boolean {
  return (
    storedConfiguration(bucket, 'request-payment') === 'Requester' && canonicalId !== bucket.owner
  );
}
