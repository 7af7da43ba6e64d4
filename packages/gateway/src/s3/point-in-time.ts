/** Point-in-time reads (V-26 to V-29). See docs/operations/rewind.md. */
import type { ObjectLocation } from '@azimuth/objects';
import type { BucketRecord, PointInTime } from '@azimuth/records';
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
 * Parses a request's point-in-time header, or returns undefined if it is absent. Only the bucket
 * owner's account sees the deleted versions that the recovery window retains.
 *
 * @throws S3Error InvalidArgument; AccessDenied for an anonymous request, whose response a shared
 *   cache would mistake for the current object
 */
export function parsePointInTime(
  bucket: BucketRecord,
  { headers, principal }: Reader,
  header: TimeHeader,
): PointInTime | undefined {
  const timeMs = parseTimeHeader(headers, header);
  if (timeMs === null) return undefined;
  if (principal.kind === 'anonymous') throw new S3Error('AccessDenied');
  return { timeMs, withKept: principal.canonicalId === bucket.owner };
}

/**
 * Parses an authorized request's point in time, and rejects one that the bucket cannot serve.
 *
 * @param versionId the request's version id, which cannot be combined with a time
 */
export function requirePointInTime(
  bucket: BucketRecord,
  request: Reader,
  { header, versionId }: { readonly header: TimeHeader; readonly versionId: string | null },
  { clock, view }: OperationContext,
): PointInTime | undefined {
  const asOf = parsePointInTime(bucket, request, header);
  if (asOf === undefined) return undefined;
  const refusal =
    versionId === null
      ? refusalOfTime(
          bucket,
          asOf.timeMs,
          { nowMs: clock.wallMs(), documents: view.documents() },
          exactDate,
        )
      : 'the request names a version too';
  if (refusal === null) return asOf;
  throw invalidArgument(
    `Cannot read at this time: ${refusal}.`,
    header,
    request.headers.get(header) ?? '',
  );
}

export function atTime(location: ObjectLocation, asOf: PointInTime | undefined): ObjectLocation {
  return asOf === undefined ? location : { ...location, asOf };
}
