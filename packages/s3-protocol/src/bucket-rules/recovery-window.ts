/** Which buckets support point-in-time reads and rewinds. See docs/operations/rewind.md. */
import type { ClusterSettings } from '@azimuth/placement';
import { DEFAULT_WINDOW, RECOVERY_WINDOW } from '@azimuth/records';
import type { BucketRecord, Tracking } from '@azimuth/records';

import { dayMsOf } from './lifecycle/days';

/** Cluster-wide JSON records by name. One of them holds the default for `windowDays`. */
type Documents = Pick<ReadonlyMap<string, string>, 'get'>;

const DEFAULT_DOCUMENT = `${RECOVERY_WINDOW}/${DEFAULT_WINDOW}`;

/** For how many days a bucket keeps what is removed from it; 0 when it has no recovery window. */
export function windowDaysOf(
  bucket: Pick<BucketRecord, 'windowDays'>,
  documents: Documents,
): number {
  return bucket.windowDays ?? Number(documents.get(DEFAULT_DOCUMENT) ?? 0);
}

/** Returns for how many ms the bucket keeps deleted versions recoverable; 0 if it does not. */
export function windowMsOf(
  bucket: Pick<BucketRecord, 'windowDays'>,
  view: { documents(): Documents; map(): { readonly settings: ClusterSettings } },
): number {
  const days = windowDaysOf(bucket, view.documents());
  return days === 0 ? 0 : days * dayMsOf(view.map().settings);
}

/** Returns a write command's `tracking` argument, which enables history for point-in-time reads. */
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
  now: { readonly nowMs: number; readonly documents: Documents },
  format: (timeMs: number) => string,
): string | null {
  if (trackingOf(bucket, '', now.documents).tracking === undefined)
    return 'the bucket has neither versioning nor a recovery window';
  if (timeMs > now.nowMs) return `the time is in the future; it is now ${format(now.nowMs)}`;
  if (timeMs >= bucket.createdMs) return null;
  return `the time is before the creation of the bucket, at ${format(bucket.createdMs)}`;
}
