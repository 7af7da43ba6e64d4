import type { OutagePolicy } from '@azimuth/placement';
import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** Returns how the bucket's writes behave while no normal placement group is fully available. */
export function outagePolicyOf(bucket: BucketRecord): OutagePolicy {
  return (storedConfiguration(bucket, 'outage-policy') as OutagePolicy | null) ?? 'reduced';
}
