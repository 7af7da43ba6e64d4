import { PERIOD_UNITS } from '@azimuth/records';
import type { EventHold, LockPeriod } from '@azimuth/records';

import { invalidArgument } from '../s3-error';
import type { Headers } from './headers';

export const LOCK_MODE = 'x-amz-object-lock-mode';
export const LOCK_UNTIL = 'x-amz-object-lock-retain-until-date';
export const LEGAL_HOLD = 'x-amz-object-lock-legal-hold';
export const EVENT_HOLD = 'x-amz-object-lock-event-hold';
/** The period after the release of an event hold, by its unit. */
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

/** True when a request asks to bypass GOVERNANCE retention. It needs the permission too (O-12). */
export function asksForBypass(headers: Headers): boolean {
  return headers.get(BYPASS)?.toLowerCase() === 'true';
}

/** True when CreateBucket asks for Object Lock (O-1). @throws S3Error InvalidArgument */
export function asksForBucketLock(headers: Headers): boolean {
  const name = 'x-amz-bucket-object-lock-enabled';
  const text = headers.get(name)?.toLowerCase() ?? 'false';
  if (text === 'true' || text === 'false') return text === 'true';
  throw invalidArgument(`Invalid value for ${name}`, name, text);
}

/** The headers that show an event hold, or ask for it. Only a hold that is on has a period. */
export function eventHoldHeaders(hold: EventHold | undefined): Record<string, string> {
  if (hold === undefined) return {};
  if (!hold.isOn) return { [EVENT_HOLD]: 'OFF' };
  return { [EVENT_HOLD]: 'ON', [EVENT_HOLD_PERIOD[hold.unit]]: String(hold.count) };
}

/** Returns the periods that `textOf` has. A count is not checked, and may be NaN. */
export function periodsIn(textOf: (unit: LockPeriod['unit']) => unknown): LockPeriod[] {
  return PERIOD_UNITS.flatMap((unit) => {
    const text = textOf(unit);
    if (typeof text !== 'string') return [];
    return [{ unit, count: /^\s*-?\d{1,15}\s*$/.test(text) ? Number(text) : NaN }];
  });
}

/**
 * Reads the event hold in the answer of another store. It has no time, so it loses against any
 * change of ours.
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
