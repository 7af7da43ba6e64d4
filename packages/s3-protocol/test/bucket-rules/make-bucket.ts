import type { BucketRecord, VersionHead } from '@azimuth/records';

/** A versioned bucket with these values of its configurations. */
export function makeBucket(
  values: Readonly<Record<string, unknown>>,
  more: Partial<BucketRecord> = {},
): BucketRecord {
  const texts = Object.entries(values).map(([name, value]) => [name, JSON.stringify(value)]);
  const configurations = Object.fromEntries(texts) as BucketRecord['configurations'];
  return {
    name: 'b',
    owner: 'owner',
    versioning: 'enabled',
    configurations,
    ...more,
  } as BucketRecord;
}

/** A version of 1 MiB from the time 0, with the fields that rules look at. */
export function makeHead(more: object = {}): VersionHead {
  const head = { key: 'k', tags: {}, sizeBytes: 1 << 20, storageClass: 'STANDARD' };
  return { ...head, lastModifiedMs: 0, isDeleteMarker: false, ...more } as VersionHead;
}
