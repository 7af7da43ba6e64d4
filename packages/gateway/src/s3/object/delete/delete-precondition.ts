import type { BucketRecord } from '@azimuth/records';
import {
  BYPASS,
  invalidArgument,
  objectLockOf,
  parseHttpDate,
  wholeSeconds,
} from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

/** Parses a conditional delete's date to epoch ms, truncated to seconds. Null if invalid. */
export function parseConditionTime(text: string): number | null {
  const timeMs = parseHttpDate(text);
  return timeMs === null ? null : wholeSeconds(timeMs);
}

/** Parses a conditional delete's object size in bytes. Null if invalid. */
export function parseConditionSize(text: string): number | null {
  return /^[0-9]{1,15}$/.test(text) ? Number(text) : null;
}

/** Throws InvalidArgument for the governance bypass header on a bucket without Object Lock. */
export function refuseIdleBypass(headers: Headers, bucket: BucketRecord): void {
  const value = headers.get(BYPASS);
  if (value === undefined || objectLockOf(bucket) !== null) return;
  const message = `${BYPASS} is only applicable to Object Lock enabled buckets.`;
  throw invalidArgument(message, BYPASS, value);
}
