import type { OutagePolicy } from '@azimuth/placement';
import type { BucketRecord } from '@azimuth/records';

import { storedConfiguration } from './stored-configuration';

/** How writes into the bucket behave while there is no whole normal placement group. */
export function outagePolicyOf(bucket: BucketRecord): OutagePolicy {
  return (storedConfiguration(bucket, 'outage-policy') as OutagePolicy | null) ?? 'reduced';
}
