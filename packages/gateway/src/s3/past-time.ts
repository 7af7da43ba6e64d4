/** Reads of a bucket as it was (V-26 to V-29). See docs/operations/rewind.md. */
import type { ObjectLocation } from '@azimuth/objects';
import type { BucketRecord, PastTime } from '@azimuth/records';
import {
  exactDate,
  invalidArgument,
  parseTimeHeader,
  refusalOfTime,
  S3Error,
} from '@azimuth/s3-protocol';
import type { TimeHeader } from '@azimuth/s3-protocol';

import type { OperationContext } from './operation';
import type { S3Request } from './request';

type Reader = Pick<S3Request, 'headers' | 'principal'>;

/**
 * The time that a request names; undefined without one. Only the owner's account sees what the
 * recovery window keeps: to all others, it was deleted for good.
 *
 * @throws S3Error InvalidArgument; AccessDenied for an anonymous request, whose answer a shared
 *   cache would take for the present object
 */
export function pastOf(
  bucket: BucketRecord,
  { headers, principal }: Reader,
  header: TimeHeader,
): PastTime | undefined {
  const timeMs = parseTimeHeader(headers, header);
  if (timeMs === null) return undefined;
  if (principal.kind === 'anonymous') throw new S3Error('AccessDenied');
  return { timeMs, withKept: principal.canonicalId === bucket.owner };
}

/**
 * As `pastOf`, for a caller who has the permission. Refuses a time that the bucket cannot show.
 *
 * @param versionId the version that the request names besides
 */
export function requirePast(
  bucket: BucketRecord,
  request: Reader,
  { header, versionId }: { readonly header: TimeHeader; readonly versionId: string | null },
  { clock, view }: OperationContext,
): PastTime | undefined {
  const past = pastOf(bucket, request, header);
  if (past === undefined) return undefined;
  const refusal =
    versionId === null
      ? refusalOfTime(
          bucket,
          past.timeMs,
          { nowMs: clock.wallMs(), documents: view.documents() },
          exactDate,
        )
      : 'the request names a version too';
  if (refusal === null) return past;
  throw invalidArgument(
    `Cannot read at this time: ${refusal}.`,
    header,
    request.headers.get(header) ?? '',
  );
}

export function atTime(location: ObjectLocation, past: PastTime | undefined): ObjectLocation {
  return past === undefined ? location : { ...location, past };
}
