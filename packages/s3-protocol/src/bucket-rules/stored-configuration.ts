import { lookUp } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';

const parsed = new WeakMap<BucketRecord, Map<string, unknown>>();

/**
 * Reads the JSON that is stored under this name in the record of a bucket; null when there is none.
 * It is parsed once for each record. The gateway checked it when it was put, so the file of a
 * configuration may state its type.
 */
export function storedConfiguration(bucket: BucketRecord, name: string): unknown {
  const document = lookUp(bucket.configurations, name);
  if (document === undefined) return null;
  let byName = parsed.get(bucket);
  if (byName === undefined) {
    byName = new Map<string, unknown>();
    parsed.set(bucket, byName);
  }
  if (!byName.has(name)) byName.set(name, JSON.parse(document));
  return byName.get(name);
}
