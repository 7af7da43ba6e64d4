import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

const OBJECT_OWNERSHIPS = ['BucketOwnerEnforced', 'BucketOwnerPreferred', 'ObjectWriter'] as const;
export type ObjectOwnership = (typeof OBJECT_OWNERSHIPS)[number];

export function parseObjectOwnership(text: string): ObjectOwnership | null {
  return OBJECT_OWNERSHIPS.find((each) => each === text) ?? null;
}

/**
 * P-8: CreateBucket stores `BucketOwnerEnforced` by default. A bucket whose ownership controls were
 * deleted behaves like the buckets from before this setting existed.
 */
export function ownershipOf(bucket: BucketRecord): ObjectOwnership {
  return (storedConfiguration(bucket, 'ownership') as ObjectOwnership | null) ?? 'ObjectWriter';
}
