import type { BucketRecord, UploadRecord, VersionHead } from '@azimuth/records';
import { abortDateOf, dayMsOf, expirationOf, httpDate, lifecycleOf } from '@azimuth/s3-protocol';
import type { FilteredVersion } from '@azimuth/s3-protocol';

import type { OperationContext } from '../operation';

/** The latest date that an HTTP date, with its four-digit year, can express. */
const DATE_MS_MAX = Date.UTC(9999, 11, 31);

/** `x-amz-expiration` for a current version; null when no rule expires it (L-22). */
export function expirationHeaders(
  bucket: BucketRecord,
  version: FilteredVersion & Pick<VersionHead, 'lastModifiedMs'>,
  { view }: OperationContext,
): Record<string, string> | null {
  if (lifecycleOf(bucket) === null) return null;
  const expiry = expirationOf(bucket, version, dayMsOf(view.map().settings));
  if (expiry === null || expiry.dueMs > DATE_MS_MAX) return null;
  const rule = encodeURIComponent(expiry.rule);
  return { 'x-amz-expiration': `expiry-date="${httpDate(expiry.dueMs)}", rule-id="${rule}"` };
}

/** Returns the `x-amz-abort-*` headers if a lifecycle rule will abort the upload (L-9). */
export function abortHeaders(
  bucket: BucketRecord,
  upload: UploadRecord,
  { view }: OperationContext,
): Record<string, string> {
  const abort = abortDateOf(bucket, upload, dayMsOf(view.map().settings));
  if (abort === null || abort.dueMs > DATE_MS_MAX) return {};
  return {
    'x-amz-abort-date': httpDate(abort.dueMs),
    'x-amz-abort-rule-id': encodeURIComponent(abort.rule),
  };
}
