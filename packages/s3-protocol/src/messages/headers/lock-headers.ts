import { PERIOD_UNITS } from '@azimuth/records';
import type { EventHold, LockPeriod } from '@azimuth/records';

import { invalidArgument } from '../s3-error';
import type { Headers } from './headers';

export const LOCK_MODE = 'x-amz-object-lock-mode';
export const LOCK_UNTIL = 'x-amz-object-lock-retain-until-date';
export const LEGAL_HOLD = 'x-amz-object-lock-legal-hold';
export const EVENT_HOLD = 'x-amz-object-lock-event-hold';
/** Headers for how long a version stays locked after its `EventHold` is released, by unit. */
export const EVENT_HOLD_PERIOD = {
  Days: 'x-amz-object-lock-event-hold-duration-days',
  Years: 'x-amz-object-lock-event-hold-duration-years',
} as const;
export const RETENTION_HEADERS = [
  LOCK_MODE,
  LOCK_UNTIL,
  EVENT_HOLD,
  ...Object.values(EVENT_HOLD_PERIOD),
];
export const BYPASS = 'x-amz-bypass-governance-retention';

/** True if a request asks to bypass GOVERNANCE retention, which also needs permission (O-12). */
export function requestsBypass(headers: Headers): boolean {
  return headers.get(BYPASS)?.toLowerCase() === 'true';
}

/** True when CreateBucket asks for Object Lock (O-1). @throws S3Error InvalidArgument */
export function requestsBucketLock(headers: Headers): boolean {
  const name = 'x-amz-bucket-object-lock-enabled';
  const text = headers.get(name)?.toLowerCase() ?? 'false';
  if (text === 'true' || text === 'false') return text === 'true';
  throw invalidArgument(`Invalid value for ${name}`, name, text);
}

/** Returns the headers for an event hold, a lock whose retention period starts at its release. */
export function eventHoldHeaders(hold: EventHold | undefined): Record<string, string> {
  if (hold === undefined) return {};
  if (!hold.isOn) return { [EVENT_HOLD]: 'OFF' };
  return { [EVENT_HOLD]: 'ON', [EVENT_HOLD_PERIOD[hold.unit]]: String(hold.count) };
}

/** Parses the Days and Years values that `textOf` returns. Counts are unchecked and may be NaN. */
export function periodsIn(textOf: (unit: LockPeriod['unit']) => unknown): LockPeriod[] {
  return PERIOD_UNITS.flatMap((unit) => {
    const text = textOf(unit);
    if (typeof text !== 'string') return [];
    return [{ unit, count: /^\s*-?\d{1,15}\s*$/.test(text) ? Number(text) : NaN }];
  });
}

/**
 * Parses another S3 store's event hold: an Object Lock that ends a set period after its release.
 * Its `changedMs` is 0, so that any change made in this cluster counts as newer.
 */
export function eventHoldIn(
  status: unknown,
  textOf: (unit: LockPeriod['unit']) => unknown,
): { eventHold?: EventHold } {
  const period = periodsIn(textOf).find(({ count }) => count > 0);
  return status === 'ON' && period !== undefined
    ? { eventHold: { ...period, isOn: true, changedMs: 0 } }
    : {};
}
