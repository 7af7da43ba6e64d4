/** Prefix of the reason for which a future-dated replica fails; see docs/operations/clocks.md. */
import type { DocumentKind, RuleBacklog } from '@azimuth/records';

const REASON_PREFIX = 'DstNeedsHorizon:';

/** The replica horizon (latest accepted timestamp) that a destination bucket needs. */
interface NeededHorizon {
  readonly destination: string;
  /** YYYY-MM-DD, in UTC. */
  readonly day: string;
}

/**
 * The document in which the curator lists, for `azimuth status`, the replication destinations that
 * reject future-dated versions, and the date up to which each would have to accept them.
 */
export const NEEDED_HORIZONS: DocumentKind<
  readonly (NeededHorizon & { readonly bucket: string })[]
> = 'needed-horizons';

/** Returns the failure reason of a replica dated later than its destination bucket accepts. */
export function horizonReason(timeMs: number): string {
  return REASON_PREFIX + new Date(timeMs).toISOString().slice(0, 10);
}

/** Returns the date up to which each destination must accept its future-dated replicas. */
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
