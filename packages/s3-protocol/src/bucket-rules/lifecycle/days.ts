import type { ClusterSettings } from '@azimuth/placement';

export const DAY_MS = 86_400_000;

/** The day length for lifecycle rules and restores (L-25). Object Lock always uses 24 hours. */
export function dayMsOf({ lifecycleDaySeconds }: ClusterSettings): number {
  return lifecycleDaySeconds === undefined ? DAY_MS : lifecycleDaySeconds * 1_000;
}

/** L-6: adds days and rounds up to midnight UTC. A time at midnight is not rounded. */
export function midnightAfter(timeMs: number, days: number, dayMs: number): number {
  return (Math.ceil(timeMs / dayMs) + days) * dayMs;
}
