import { changeHold, defaultRetentionOf, hasLock, objectLockOf } from '@azimuth/bucket-rules';
import type { Clock } from '@azimuth/common';
import {
  invalidArgument,
  invalidRequest,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
  parseIsoDate,
} from '@azimuth/messages';
import type { Headers, S3Error } from '@azimuth/messages';
import type { NewVersion } from '@azimuth/objects';
import { RETENTION_MODES } from '@azimuth/records';
import type { BucketRecord, Retention, VersionLock } from '@azimuth/records';

import type { ExpectedDigests } from '../../checksums/checksum-headers';
import { unimplemented } from '../../configuration/element-shape';
import type { OperationContext } from '../../operation';

/** Each element of a document that belongs to an event hold. */
export const EVENT_HOLD = unimplemented('Use a retention period or a legal hold.');

/** O-7. @throws S3Error InvalidRequest */
export function requireLockBucket(bucket: BucketRecord): void {
  if (objectLockOf(bucket) === null)
    throw invalidRequest('Bucket is missing Object Lock Configuration');
}

/**
 * Reads the lock of a new version or upload from the headers (O-9).
 *
 * @throws S3Error InvalidArgument, InvalidRequest
 */
export function lockOfNewObject(
  headers: Headers,
  bucket: BucketRecord,
  { clock, region }: OperationContext,
): VersionLock {
  const retention = parseRetentionHeaders(headers, clock);
  const hold = headers.get(LEGAL_HOLD);
  if (hold !== undefined && hold !== 'ON' && hold !== 'OFF') {
    throw invalidArgument("Legal Hold must be either of 'ON' or 'OFF'", LEGAL_HOLD, hold);
  }
  if (retention !== null || hold === 'ON') requireLockBucket(bucket);
  const retained = retention === null ? {} : { retention };
  // Some clients send OFF to every bucket.
  if (hold === undefined || objectLockOf(bucket) === null) return retained;
  return { ...retained, legalHold: changeHold({}, region, hold === 'ON') };
}

function parseRetentionHeaders(headers: Headers, clock: Clock): Retention | null {
  const name = headers.get(LOCK_MODE);
  const date = headers.get(LOCK_UNTIL);
  if (name === undefined && date === undefined) return null;
  if (name === undefined || date === undefined) {
    const missing = name === undefined ? LOCK_MODE : LOCK_UNTIL;
    throw invalidArgument(`${LOCK_UNTIL} and ${LOCK_MODE} must both be supplied`, missing, '');
  }
  const untilMs = parseIsoDate(date);
  if (untilMs === null) {
    throw invalidArgument(
      'The retain until date must be provided in ISO 8601 format',
      LOCK_UNTIL,
      date,
    );
  }
  if (untilMs <= clock.wallMs()) throw pastRetention(LOCK_UNTIL, date);
  const mode = parseRetentionMode(name);
  if (mode === null) throw invalidArgument('Unknown wormMode directive.', LOCK_MODE, name);
  return { mode, untilMs };
}

/** O-5: the case matters. */
export function parseRetentionMode(text: string | null): Retention['mode'] | null {
  return RETENTION_MODES.find((mode) => mode === text) ?? null;
}

export function pastRetention(name: string, date: string): S3Error {
  return invalidArgument('The retain until date must be in the future!', name, date);
}

/**
 * O-14: bytes that will be locked need a digest, because nobody can remove wrong ones.
 *
 * @throws S3Error InvalidRequest
 */
export function requireDigestForLock(
  operation: 'Put Object' | 'Put Part',
  { contentMd5, checksum }: ExpectedDigests,
  attributes: NewVersion['attributes'],
  bucket: BucketRecord,
): void {
  // The parts of a replica are checked against the digests of their source.
  if (contentMd5 !== null || checksum !== null || attributes.replica !== undefined) return;
  if (!hasLock(attributes) && defaultRetentionOf(bucket) === null) return;
  throw invalidRequest(
    `Content-MD5 OR x-amz-checksum- HTTP header is required for ${operation} requests with ` +
      'Object Lock parameters',
  );
}
