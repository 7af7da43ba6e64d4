import type { Clock } from '@azimuth/common';
import type { NewVersion } from '@azimuth/objects';
import { PERIOD_DAYS_MAX, RETENTION_MODES } from '@azimuth/records';
import type { BucketRecord, EventHold, LockPeriod, Retention, VersionLock } from '@azimuth/records';
import {
  changeHold,
  childText,
  DAYS_OF_UNIT,
  defaultRetentionOf,
  element,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  hasLock,
  invalidArgument,
  invalidRequest,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
  malformedXml,
  objectLockOf,
  parseIsoDate,
  periodsIn,
  RETENTION_HEADERS,
  textElement,
} from '@azimuth/s3-protocol';
import type { Headers, S3Error, XmlElement, XmlFragment } from '@azimuth/s3-protocol';

import type { ExpectedDigests } from '../../checksums/checksum-headers';
import { choice, INTEGER } from '../../configuration/element-shape';
import type { OperationContext } from '../../operation';

/** XML schema of an Object Lock duration: `Days` or `Years`. */
export const PERIOD = choice({ Days: INTEGER, Years: INTEGER });

/** Parses the `Days` or `Years` child of `parent`, if it has one (O-3, O-4). @throws S3Error */
export function parsePeriod(parent: XmlElement, what: string): LockPeriod | undefined {
  const [period, another] = periodsIn((unit) => childText(parent, unit));
  if (another !== undefined) throw malformedXml();
  return period && requireRange(period, what, period.unit);
}

function requireRange(period: LockPeriod, what: string, argument: string): LockPeriod {
  const { unit, count } = period;
  if (!(count > 0))
    throw invalidArgument(`${what} must be a positive integer value.`, argument, `${count}`);
  if (count * DAYS_OF_UNIT[unit] > PERIOD_DAYS_MAX)
    throw invalidArgument(`${what} too large.`, argument, `${count}`);
  return period;
}

export function renderPeriod(name: string, period: LockPeriod | undefined): XmlFragment | null {
  return period === undefined ? null : element(name, [textElement(period.unit, period.count)]);
}

/** Throws InvalidRequest unless the bucket has Object Lock enabled (O-7). */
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
  // Some clients send legal hold OFF even to buckets without Object Lock, so ignore it there.
  if (hold === undefined || objectLockOf(bucket) === null) return retained;
  return { ...retained, legalHold: changeHold({}, region, hold === 'ON') };
}

function parseRetentionHeaders(headers: Headers, clock: Clock): Retention | null {
  const name = headers.get(LOCK_MODE);
  const date = headers.get(LOCK_UNTIL);
  const eventHold = parseEventHoldHeaders(headers, clock);
  if (name === undefined && date === undefined && eventHold === undefined) return null;
  if (name === undefined || (date === undefined && eventHold === undefined)) {
    const missing = name === undefined ? LOCK_MODE : LOCK_UNTIL;
    throw invalidArgument(`${LOCK_UNTIL} and ${LOCK_MODE} must both be supplied`, missing, '');
  }
  const untilMs = date === undefined ? 0 : parseDateHeader(date, clock);
  const mode = parseRetentionMode(name);
  if (mode === null) throw invalidArgument('Unknown wormMode directive.', LOCK_MODE, name);
  return { mode, untilMs, ...(eventHold && { eventHold }) };
}

function parseDateHeader(date: string, clock: Clock): number {
  const untilMs = parseIsoDate(date);
  if (untilMs === null) {
    throw invalidArgument(
      'The retain until date must be provided in ISO 8601 format',
      LOCK_UNTIL,
      date,
    );
  }
  if (untilMs <= clock.wallMs()) throw pastRetention(LOCK_UNTIL, date);
  return untilMs;
}

/**
 * Parses the headers of an event hold, which retains a version until a given duration after the
 * hold is released (O-28, O-29). Returns undefined if absent or OFF.
 */
function parseEventHoldHeaders(headers: Headers, clock: Clock): EventHold | undefined {
  const status = headers.get(EVENT_HOLD);
  const [period, another] = periodsIn((unit) => headers.get(EVENT_HOLD_PERIOD[unit]));
  const refuse = (message: string): never => {
    throw invalidArgument(message, EVENT_HOLD, status ?? '');
  };
  if (status !== undefined && status !== 'ON' && status !== 'OFF')
    refuse("Event Hold must be either of 'ON' or 'OFF'");
  if (status !== 'ON')
    return period && refuse('An event hold duration needs an event hold that is ON');
  if (period === undefined || another !== undefined)
    return refuse('An event hold needs a duration in either days or years');
  requireRange(period, 'Event hold duration', EVENT_HOLD_PERIOD[period.unit]);
  return { ...period, isOn: true, changedMs: Math.floor(clock.wallMs()) };
}

/**
 * Rejects Object Lock headers on an operation that ignores them. They could otherwise satisfy a
 * policy that requires a lock, although none is set.
 */
export function refuseLockHeaders(headers: Headers): void {
  for (const name of [...RETENTION_HEADERS, LEGAL_HOLD]) {
    const value = headers.get(name);
    if (value !== undefined)
      throw invalidArgument(`${name} does not apply to this operation`, name, value);
  }
}

/** Parses a retention mode, case-sensitively (O-5). Returns null if it is unknown. */
export function parseRetentionMode(text: string | null): Retention['mode'] | null {
  return RETENTION_MODES.find((mode) => mode === text) ?? null;
}

export function pastRetention(name: string, date: string): S3Error {
  return invalidArgument('The retain until date must be in the future!', name, date);
}

/**
 * Requires Content-MD5 or a checksum on data that will be locked, because a corrupt upload could
 * not be deleted (O-14). `allowLockWithoutDigest` waives this.
 *
 * @throws S3Error InvalidRequest
 */
export function requireDigestForLock(
  operation: 'Put Object' | 'Put Part',
  { contentMd5, checksum }: ExpectedDigests,
  attributes: NewVersion['attributes'],
  bucket: BucketRecord,
  { allowLockWithoutDigest }: Pick<OperationContext, 'allowLockWithoutDigest'>,
): void {
  if (allowLockWithoutDigest === true) return;
  // A replica from another region needs no digest header: it is verified against its original.
  if (contentMd5 !== null || checksum !== null || attributes.replica !== undefined) return;
  if (!hasLock(attributes) && defaultRetentionOf(bucket) === null) return;
  throw invalidRequest(
    `Content-MD5 OR x-amz-checksum- HTTP header is required for ${operation} requests with ` +
      'Object Lock parameters',
  );
}
