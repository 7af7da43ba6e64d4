import type { ScanJob } from '@azimuth/runtime';

const EMPTY = { objects: 0, objectBytes: 0, olderVersions: 0, olderBytes: 0, deleteMarkers: 0 };

/** Counts the versions of a bucket, for `azimuth bucket usage`. */
export const USAGE_SCAN: ScanJob<'usage', unknown> = {
  add(usage, { versions }) {
    const sum = { ...(usage ?? EMPTY) };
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
    return sum;
  },
};
