import type { BucketRecord, UploadRecord, VersionHead } from '@azimuth/records';

import { matchesFilter } from '../object-filter';
import type { FilteredVersion, ObjectFilter } from '../object-filter';
import { storedConfiguration } from '../stored-configuration';
import { midnightAfter } from './days';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/intro-lifecycle-rules.html */
export interface LifecycleConfiguration {
  readonly rules: readonly LifecycleRule[];
  /** The header `x-amz-transition-default-minimum-object-size` (L-11). */
  readonly minimumSize: 'all_storage_classes_128K' | 'varies_by_storage_class';
}

/** A parsed lifecycle rule. Optional fields are absent if the XML document omits them. */
export interface LifecycleRule {
  readonly id: string;
  readonly isEnabled: boolean;
  readonly filter: ObjectFilter;
  /** How the document stated the filter, so that clients read back what they wrote. */
  readonly form: 'Prefix' | 'Filter' | 'And';
  /** The actions on current versions. Days count from their creation. */
  readonly current: readonly LifecycleStep[];
  /** The actions on noncurrent versions. Days count from the creation of their successor. */
  readonly noncurrent: readonly LifecycleStep[];
  /** Whether to remove delete markers with no versions under them (`ExpiredObjectDeleteMarker`). */
  readonly removesMarkers?: boolean | undefined;
  /** Days after which incomplete multipart uploads are aborted (`DaysAfterInitiation`). */
  readonly abortDays?: number | undefined;
}

/** A transition to `storageClass` or, without one, an expiration. Due by `days` or `dateMs`. */
export interface LifecycleStep {
  readonly storageClass?: string | undefined;
  readonly days?: number | undefined;
  readonly dateMs?: number | undefined;
  /** `NewerNoncurrentVersions`: this many of a key's newest noncurrent versions are exempt. */
  readonly keeps?: number | undefined;
}

/** A lifecycle rule's id, and when its action is due. */
export interface RuleDate {
  readonly rule: string;
  readonly dueMs: number;
}

export function lifecycleOf(bucket: BucketRecord): LifecycleConfiguration | null {
  return storedConfiguration(bucket, 'lifecycle') as LifecycleConfiguration | null;
}

export function lifecycleRulesFor(
  bucket: BucketRecord,
  version: FilteredVersion,
): readonly LifecycleRule[] {
  return (
    lifecycleOf(bucket)?.rules.filter(
      (rule) => rule.isEnabled && matchesFilter(rule.filter, version),
    ) ?? []
  );
}

/** A lifecycle action is due on its date, or at midnight `days` days after `sinceMs` (L-5, L-6). */
export function dueMsOf(
  { days = 0, dateMs }: LifecycleStep,
  sinceMs: number,
  dayMs: number,
): number {
  return dateMs ?? midnightAfter(sinceMs, days, dayMs);
}

/** When a current version expires; null for never (L-22). */
export function expirationOf(
  bucket: BucketRecord,
  version: FilteredVersion & Pick<VersionHead, 'lastModifiedMs'>,
  dayMs: number,
): RuleDate | null {
  return earliest(
    lifecycleRulesFor(bucket, version).flatMap(({ id, current }) =>
      current
        .filter(({ storageClass }) => storageClass === undefined)
        .map((step) => ({ rule: id, dueMs: dueMsOf(step, version.lastModifiedMs, dayMs) })),
    ),
  );
}

/** When an incomplete upload is aborted; null for never (L-9). */
export function abortDateOf(
  bucket: BucketRecord,
  { key, initiatedMs }: UploadRecord,
  dayMs: number,
): RuleDate | null {
  return earliest(
    lifecycleRulesFor(bucket, { key, tags: {}, sizeBytes: 0 }).flatMap(({ id, abortDays }) =>
      abortDays === undefined
        ? []
        : { rule: id, dueMs: midnightAfter(initiatedMs, abortDays, dayMs) },
    ),
  );
}

function earliest(dates: RuleDate[]): RuleDate | null {
  return dates.sort((a, b) => a.dueMs - b.dueMs)[0] ?? null;
}
