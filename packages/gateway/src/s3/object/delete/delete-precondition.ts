import type { BucketRecord } from '@azimuth/records';
import {
  BYPASS,
  invalidArgument,
  objectLockOf,
  parseHttpDate,
  wholeSeconds,
} from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

/** Milliseconds, rounded down to a whole second; null when the text is not a date. */
export function parseConditionTime(text: string): number | null {
  const timeMs = parseHttpDate(text);
  return timeMs === null ? null : wholeSeconds(timeMs);
}

/** Null when the text is not a size. */
export function parseConditionSize(text: string): number | null {
  return /^[0-9]{1,15}$/.test(text) ? Number(text) : null;
}

/** @throws S3Error InvalidArgument for the bypass header in a bucket without Object Lock */
export function refuseIdleBypass(headers: Headers, bucket: BucketRecord): void {
  const value = headers.get(BYPASS);
  if (value === undefined || objectLockOf(bucket) !== null) return;
  const message = `${BYPASS} is only applicable to Object Lock enabled buckets.`;
  throw invalidArgument(message, BYPASS, value);
}
