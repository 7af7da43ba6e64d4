import { counted } from '@azimuth/common';
import type { BucketUsage } from '@azimuth/records';

import { renderBytes } from './table';

/** Renders a recount of a bucket's usage, compared with the running counter `versionsStored`. */
export function renderUsage(usage: BucketUsage, versionsStored: number): string[] {
  const { objects, objectBytes, olderVersions, olderBytes, deleteMarkers } = usage;
  const difference = versionsStored - (objects + olderVersions + deleteMarkers);
  const direction = difference > 0 ? 'more' : 'fewer';
  const comparison =
    difference === 0
      ? 'as counted'
      : `${Math.abs(difference)} ${direction} than counted; ` +
        'this is an error unless the bucket changed during the count';
  return [
    `${counted(objects, 'object')}, ${renderBytes(objectBytes)}`,
    `${counted(olderVersions, 'older version')}, ${renderBytes(olderBytes)}`,
    counted(deleteMarkers, 'delete marker'),
    `${counted(versionsStored, 'version')} in the metadata, ${comparison}`,
  ];
}
