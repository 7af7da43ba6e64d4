import type { OutagePolicy } from '@azimuth/placement';
import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** Returns whether writes fail or use less redundancy when an outage prevents full redundancy. */
export function outagePolicyOf(bucket: BucketRecord): OutagePolicy {
  return (storedConfiguration(bucket, 'outage-policy') as OutagePolicy | null) ?? 'reduced';
}
