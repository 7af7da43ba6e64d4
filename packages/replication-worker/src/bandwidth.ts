import { RateLimiter } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

const DAY_MINUTES = 24 * 60;

export interface BandwidthPeriod {
  /** Minutes since midnight, UTC. A period may go over midnight. */
  readonly fromMinute: number;
  readonly toMinute: number;
  readonly bytesPerSecond: number;
}

export interface BandwidthLimits {
  /** The bandwidth limit outside all `periods`; null for no limit. */
  readonly bytesPerSecond: number | null;
  /** Daily windows that override the limit. The first one that covers the time applies. */
  readonly periods: readonly BandwidthPeriod[];
}

/** Parses a daily window and its bytes per second, as in `08:00-18:00=1000000`; null if invalid. */
export function parseBandwidthPeriod(text: string): BandwidthPeriod | null {
  const match = /^([01]\d|2[0-3]):([0-5]\d)-([01]\d|2[0-3]):([0-5]\d)=([1-9]\d{0,14})$/.exec(text);
  if (match === null) return null;
  const [fromHour = 0, fromMinute = 0, toHour = 0, toMinute = 0, bytesPerSecond = 0] = match
    .slice(1)
    .map(Number);
  return {
    fromMinute: 60 * fromHour + fromMinute,
    toMinute: 60 * toHour + toMinute,
    bytesPerSecond,
  };
}

/** The limit at a time, in bytes per second; null for none. */
export function bandwidthAt(
  { bytesPerSecond, periods }: BandwidthLimits,
  wallMs: number,
): number | null {
  const minute = Math.floor(wallMs / 60_000) % DAY_MINUTES;
  const isIn = ({ fromMinute, toMinute }: BandwidthPeriod): boolean =>
    fromMinute < toMinute
      ? minute >= fromMinute && minute < toMinute
      : minute >= fromMinute || minute < toMinute;
  return periods.find(isIn)?.bytesPerSecond ?? bytesPerSecond;
}

/**
 * Limits the bytes per second that all replication workers of the region send together.
 *
 * @param memberCount returns how many replication workers share the limit.
 */
export function bandwidthLimiter(
  limits: BandwidthLimits,
  clock: Clock,
  memberCount: () => number,
): RateLimiter {
  const rate = (): number => (bandwidthAt(limits, clock.wallMs()) ?? Infinity) / memberCount();
  return new RateLimiter(clock, { bytesPerSecond: 1 }, rate);
}
