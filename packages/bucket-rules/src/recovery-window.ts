/** Which buckets have a past that can be read and rewound. See docs/operations/rewind.md. */
import { DEFAULT_WINDOW, RECOVERY_WINDOW } from '@azimuth/records';
import type { BucketRecord, Tracking } from '@azimuth/records';

/** The texts of the documents of the root group, by name. */
type Documents = Pick<ReadonlyMap<string, string>, 'get'>;

const DEFAULT_DOCUMENT = `${RECOVERY_WINDOW}/${DEFAULT_WINDOW}`;

/** For how many days a bucket keeps what is removed from it; 0 when it has no recovery window. */
export function windowDaysOf(
  bucket: Pick<BucketRecord, 'windowDays'>,
  documents: Documents,
): number {
  return bucket.windowDays ?? Number(documents.get(DEFAULT_DOCUMENT) ?? 0);
}

/** The argument of commands that can replace or delete a version. Other buckets pay nothing. */
export function trackingOf(
  bucket: Pick<BucketRecord, 'owner' | 'versioning' | 'windowDays'>,
  author: string,
  documents: Documents,
): { readonly tracking?: Tracking } {
  const hasWindow = windowDaysOf(bucket, documents) > 0;
  if (!hasWindow && bucket.versioning === 'unversioned') return {};
  return { tracking: { account: bucket.owner, author, hasWindow } };
}

/** Says why a bucket cannot be read or rewound at a time; null when it can. */
export function refusalOfTime(
  bucket: BucketRecord,
  timeMs: number,
  nowMs: number,
  documents: Documents,
): string | null {
  if (trackingOf(bucket, '', documents).tracking === undefined)
    return 'the bucket has neither versioning nor a recovery window';
  if (timeMs > nowMs) return 'the time is in the future';
  return timeMs < bucket.createdMs ? 'the time is before the creation of the bucket' : null;
}
