import { getOrAdd, lookUp } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

const parsed = new WeakMap<BucketRecord, Map<string, unknown>>();

/**
 * Returns a bucket configuration's parsed JSON, cached per bucket record, or null if it is not set.
 * The gateway validated it before storing it, so callers may cast the result.
 */
export function storedConfiguration(bucket: BucketRecord, name: string): unknown {
  const document = lookUp(bucket.configurations, name);
  if (document === undefined) return null;
  const byName = getOrAdd(parsed, bucket, () => new Map<string, unknown>());
  if (!byName.has(name)) byName.set(name, JSON.parse(document));
  return byName.get(name);
}
