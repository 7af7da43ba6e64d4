/** Reports versions that replication rejected as future-dated; see docs/operations/clocks.md. */
import type { DocumentKind, RuleBacklog } from '@azimuth/records';

const REASON_PREFIX = 'DstNeedsHorizon:';

/** The future date up to which a replication destination would have to accept versions. */
interface NeededHorizon {
  readonly destination: string;
  /** YYYY-MM-DD, in UTC. */
  readonly day: string;
}

/**
 * For `azimuth status`: the replication destinations that reject versions dated too far ahead of
 * their own clock, each with the latest date rejected.
 */
export const NEEDED_HORIZONS: DocumentKind<
  readonly (NeededHorizon & { readonly bucket: string })[]
> = 'needed-horizons';

/** Builds the failure reason for a version that its destination rejects as future-dated. */
export function horizonReason(timeMs: number): string {
  return REASON_PREFIX + new Date(timeMs).toISOString().slice(0, 10);
}

/**
 * A replication destination rejects versions dated beyond its horizon, a limit ahead of its clock.
 * Returns the latest date that each one rejected, which its horizon needs to reach.
 */
export function neededHorizons(rules: readonly RuleBacklog[]): readonly NeededHorizon[] {
  const days = new Map<string, string>();
  for (const { destination, failed } of rules) {
    for (const reason of Object.keys(failed).filter((each) => each.startsWith(REASON_PREFIX))) {
      const day = reason.slice(REASON_PREFIX.length);
      if (day > (days.get(destination) ?? '')) days.set(destination, day);
    }
  }
  return [...days].map(([destination, day]) => ({ destination, day }));
}
