/** Tracks the bytes that a bucket uses and has reserved in one index group. Pure. */
import { StoreError, sumOf } from '@azimuth/common';
import { RESERVATION_MS, sumAmounts } from '@azimuth/records';
import type { Amount, IndexCommands, MeteredUsage } from '@azimuth/records';
import { DAY_MS } from '@azimuth/s3-protocol';

const WEEK_DAYS = 7;
const RESERVATIONS_MAX = 1_024;

export interface Meter {
  readonly bytes: number;
  /** Increases when a scan corrects `bytes`. While 0, objects older than the meter are missing. */
  readonly revision: number;
  /** Net bytes added per day over the last week. Days without changes are omitted. */
  readonly days: readonly (readonly [day: number, bytes: number])[];
  readonly reservations: readonly (Amount & { readonly id: string; readonly untilMs: number })[];
}

export function newMeter(isBucketEmpty: boolean): Meter {
  return { bytes: 0, revision: Number(isBucketEmpty), days: [], reservations: [] };
}

export function withBytes(meter: Meter, bytes: number, nowMs: number): Meter {
  const today = Math.floor(nowMs / DAY_MS);
  const earlier = meter.days.filter(([day]) => day < today && day > today - WEEK_DAYS);
  const ofToday = meter.days.find(([day]) => day === today)?.[1] ?? 0;
  const { revision, reservations } = meter;
  return {
    bytes: meter.bytes + bytes,
    revision,
    days: [...earlier, [today, ofToday + bytes]],
    reservations,
  };
}

/** Adds a recount's correction. @throws StoreError PRECONDITION_FAILED if `revision` is old */
export function corrected(
  meter: Meter,
  { revision, bytes }: IndexCommands['CorrectMeter']['args'],
): Meter {
  if (revision !== meter.revision)
    throw new StoreError('PRECONDITION_FAILED', { revision: meter.revision });
  return { ...meter, bytes: meter.bytes + bytes, revision: revision + 1 };
}

/** Sets or removes a quota reservation. @throws StoreError INVALID_ARGUMENT if too many exist */
export function withReservation(
  meter: Meter,
  { id, amount }: IndexCommands['ReserveRoom']['args'],
  nowMs: number,
): Meter {
  // A quota reservation with over `RESERVATION_MS` left came from a fast clock. Drop it too.
  const reservations = meter.reservations.filter(
    (each) => each.id !== id && each.untilMs > nowMs && each.untilMs <= nowMs + RESERVATION_MS,
  );
  if (amount !== null)
    reservations.push({
      id,
      bytes: amount.bytes,
      versions: amount.versions,
      untilMs: nowMs + RESERVATION_MS,
    });
  if (reservations.length > RESERVATIONS_MAX)
    throw new StoreError('INVALID_ARGUMENT', { limit: 'reservations' });
  return { ...meter, reservations };
}

export function readMeter(
  { bytes, revision, days, reservations }: Meter,
  nowMs: number,
): Omit<MeteredUsage, 'versions' | 'kept' | 'isCounting'> {
  const today = Math.floor(nowMs / DAY_MS);
  return {
    bytes,
    isExact: revision > 0,
    weekBytes: sumOf(days.map(([day, change]) => (day > today - WEEK_DAYS ? change : 0))),
    reserved: sumAmounts(reservations.filter(({ untilMs }) => untilMs > nowMs)),
  };
}
