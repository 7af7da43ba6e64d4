import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

const OBJECT_OWNERSHIPS = ['BucketOwnerEnforced', 'BucketOwnerPreferred', 'ObjectWriter'] as const;
export type ObjectOwnership = (typeof OBJECT_OWNERSHIPS)[number];

export function parseObjectOwnership(text: string): ObjectOwnership | null {
  return OBJECT_OWNERSHIPS.find((each) => each === text) ?? null;
}

/**
 * Returns the bucket's Object Ownership (P-8). New buckets get `BucketOwnerEnforced`. If the
 * setting was deleted, S3's legacy `ObjectWriter` applies.
 */
export function ownershipOf(bucket: BucketRecord): ObjectOwnership {
  return (storedConfiguration(bucket, 'ownership') as ObjectOwnership | null) ?? 'ObjectWriter';
}
