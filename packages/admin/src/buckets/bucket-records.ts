import type { BucketConfigurationName, BucketConfigurations } from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';
import { StoreError } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

import { IN_TIME } from '../cluster-access';

export interface WithMetadata {
  readonly metadata: MetadataClient;
}

/** @throws StoreError BUCKET_NOT_FOUND, UNAVAILABLE */
export async function bucketNamed({ metadata }: WithMetadata, name: string): Promise<BucketRecord> {
  const record = await metadata.queryRoot('GetBucket', { name }, IN_TIME);
  if (record === null) throw new StoreError('BUCKET_NOT_FOUND', { bucket: name });
  return record;
}

/**
 * Replaces a configuration of a bucket; null removes it.
 *
 * @throws StoreError PRECONDITION_FAILED with `ifUnchanged`, when the configuration has changed
 *   since the record was read
 */
export async function configureBucket<Name extends BucketConfigurationName>(
  { metadata }: WithMetadata,
  { name, bucketId, configurations }: BucketRecord,
  configuration: Name,
  value: BucketConfigurations[Name] | null,
  { ifUnchanged = false } = {},
): Promise<void> {
  await metadata.root('SetBucketConfiguration', {
    name,
    bucketId,
    configuration,
    document: value === null ? null : JSON.stringify(value),
    ...(ifUnchanged && { expected: configurations[configuration] ?? null }),
  });
}
