import { lookUp } from '@azimuth/common';
import { childrenNamed, childText, invalidArgument, malformedXml } from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import { CONFIGURATION_ID, elements, filter, required, text } from '../element-shape';
import { identifiedOperations } from '../identified-configuration';

const TIERING = elements({
  Days: required(text(/^\d{1,4}$/)),
  AccessTier: required(text(/^(?:DEEP_)?ARCHIVE_ACCESS$/)),
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_IntelligentTieringConfiguration.html */
const SHAPE = elements({
  Id: CONFIGURATION_ID,
  Filter: filter({}),
  Status: required(text(/^(?:Enabled|Disabled)$/)),
  Tiering: required(TIERING, 2),
});

export const INTELLIGENT_TIERING_OPERATIONS = identifiedOperations({
  name: 'IntelligentTiering',
  prefix: 'intelligent-tiering',
  listRoot: 'ListBucketIntelligentTieringConfigurationsOutput',
  shape: SHAPE,
  check: requireTierings,
});

/** The minimum configurable days without access, for each archive tier. */
const DAYS_MIN = { ARCHIVE_ACCESS: 90, DEEP_ARCHIVE_ACCESS: 180 };
const DAYS_MAX = 730;

function requireTierings(root: XmlElement): void {
  const tiers = new Set<string>();
  for (const tiering of childrenNamed(root, 'Tiering')) {
    const tier = childText(tiering, 'AccessTier') ?? '';
    if (tiers.has(tier)) throw malformedXml();
    tiers.add(tier);
    const days = childText(tiering, 'Days') ?? '';
    if (Number(days) < (lookUp(DAYS_MIN, tier) ?? Infinity) || Number(days) > DAYS_MAX) {
      throw invalidArgument('The number of days is out of range for the access tier', 'Days', days);
    }
  }
}
