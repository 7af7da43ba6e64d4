import { parseIsoDate } from '../http-date';
import { invalidArgument } from '../s3-error';
import type { Headers } from './headers';

/** Azimuth's request header for point-in-time reads. See docs/operations/rewind.md. */
export const AT_HEADER = 'x-amz-azimuth-at';
export const COPY_SOURCE_AT_HEADER = 'x-amz-azimuth-copy-source-at';

export type TimeHeader = typeof AT_HEADER | typeof COPY_SOURCE_AT_HEADER;

/** Parses a point-in-time header to epoch ms, or null. @throws S3Error InvalidArgument */
export function parseTimeHeader(headers: Headers, name: TimeHeader): number | null {
  const text = headers.get(name);
  if (text === undefined) return null;
  const timeMs = parseIsoDate(text);
  if (timeMs !== null && timeMs >= 0) return timeMs;
  const message = 'The time must be in ISO 8601 with its zone, such as 2026-03-01T12:00:00Z.';
  throw invalidArgument(message, name, text);
}
