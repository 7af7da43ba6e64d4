import type { Spread } from '@azimuth/placement';
import type { AccessTier, StorageClassName, VersionHead } from '@azimuth/records';

import { DAY_MS } from './days';

export interface StorageClass {
  readonly spread: Spread;
  /** True when RestoreObject must come before a read. */
  readonly isArchive: boolean;
  /** AWS's minimum storage duration. Not enforced: a metric just counts earlier deletes (S-3). */
  readonly daysMin: number;
}

export const DEFAULT_STORAGE_CLASS = 'STANDARD';
export const INTELLIGENT_TIERING = 'INTELLIGENT_TIERING';

/**
 * The storage classes of S3 for general purpose buckets, in the order of transitions (L-13).
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-class-intro.html
 */
export const STORAGE_CLASSES: ReadonlyMap<string, StorageClass> = new Map<
  StorageClassName,
  StorageClass
>([
  [DEFAULT_STORAGE_CLASS, { spread: 'zones', isArchive: false, daysMin: 0 }],
  ['REDUCED_REDUNDANCY', { spread: 'zones', isArchive: false, daysMin: 0 }],
  ['STANDARD_IA', { spread: 'zones', isArchive: false, daysMin: 30 }],
  [INTELLIGENT_TIERING, { spread: 'zones', isArchive: false, daysMin: 0 }],
  // ONEZONE_IA objects need not survive the loss of their zone (S-4).
  ['ONEZONE_IA', { spread: 'one-zone', isArchive: false, daysMin: 30 }],
  ['GLACIER_IR', { spread: 'zones', isArchive: false, daysMin: 90 }],
  ['GLACIER', { spread: 'zones', isArchive: true, daysMin: 90 }],
  ['DEEP_ARCHIVE', { spread: 'zones', isArchive: true, daysMin: 180 }],
]);
const WATERFALL = [...STORAGE_CLASSES.keys()];

/** The targets of transitions. Of two that are due, the later one in this list wins (L-14). */
export const TRANSITION_CLASSES = [
  'STANDARD_IA',
  'ONEZONE_IA',
  'GLACIER_IR',
  INTELLIGENT_TIERING,
  'GLACIER',
  'DEEP_ARCHIVE',
];

/** Default minimum object size for storage class transitions and access tiering (L-11). */
export const TRANSITION_BYTES_MIN = 128 * 1024;

const CLASS_OF_TIER: Readonly<Record<AccessTier, string>> = {
  FREQUENT_ACCESS: INTELLIGENT_TIERING,
  INFREQUENT_ACCESS: 'STANDARD_IA',
  ARCHIVE_INSTANT_ACCESS: 'GLACIER_IR',
  ARCHIVE_ACCESS: 'GLACIER',
  DEEP_ARCHIVE_ACCESS: 'DEEP_ARCHIVE',
};

type Classed = Pick<VersionHead, 'storageClass' | 'accessTier'>;

/** Returns a version's storage class or, for Intelligent-Tiering, the class backing its tier. */
export function storageClassOf({ storageClass, accessTier }: Classed): string {
  return accessTier === undefined ? storageClass : CLASS_OF_TIER[accessTier];
}

export function isArchived(version: Classed): boolean {
  return STORAGE_CLASSES.get(storageClassOf(version))?.isArchive === true;
}

/** True for Intelligent-Tiering and the archive classes. */
export function isTiered(storageClass: string): boolean {
  return storageClass === INTELLIGENT_TIERING || isArchived({ storageClass });
}

/** Whether S3 allows the version to move to `to`, one of {@link TRANSITION_CLASSES} (L-13). */
export function mayTransition(version: Classed, to: string): boolean {
  if (isArchived(version)) return to === 'DEEP_ARCHIVE' && version.storageClass !== to;
  if (version.storageClass === 'ONEZONE_IA' && to === 'GLACIER_IR') return false;
  return WATERFALL.indexOf(to) > WATERFALL.indexOf(version.storageClass);
}

/** S-3: true while a version has not been in its class for the minimum duration. */
export function isEarlyDelete(
  { storageClass, lastModifiedMs, transitionedMs = lastModifiedMs }: VersionHead,
  nowMs: number,
): boolean {
  const days = STORAGE_CLASSES.get(storageClass)?.daysMin ?? 0;
  return days > 0 && nowMs < transitionedMs + days * DAY_MS;
}

/** Returns whether a storage class places shards across zones or within one zone. */
export function spreadOf(storageClass: string): Spread {
  return STORAGE_CLASSES.get(storageClass)?.spread ?? 'zones';
}
