import type { BucketUsage, ListVersionEntry } from '@azimuth/records';

const EMPTY: BucketUsage = {
  objects: 0,
  objectBytes: 0,
  olderVersions: 0,
  olderBytes: 0,
  deleteMarkers: 0,
};

/** Adds versions to a usage, which is JSON; an empty string is no usage yet. */
export function addToUsage(usage: string, versions: readonly ListVersionEntry[]): string {
  const sum = { ...(usage === '' ? EMPTY : (JSON.parse(usage) as BucketUsage)) };
  for (const { isDeleteMarker, isLatest, sizeBytes } of versions) {
    if (isDeleteMarker) {
      sum.deleteMarkers += 1;
    } else if (isLatest) {
      sum.objects += 1;
      sum.objectBytes += sizeBytes;
    } else {
      sum.olderVersions += 1;
      sum.olderBytes += sizeBytes;
    }
  }
  return JSON.stringify(sum);
}
