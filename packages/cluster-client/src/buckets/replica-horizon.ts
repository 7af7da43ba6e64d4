/** Reports versions that replication rejected as future-dated; see docs/operations/clocks.md. */
import type { DocumentKind, RuleBacklog } from '@azimuth/records';

const REASON_PREFIX = 'DstNeedsHorizon:';

/** The future date up to which a destination bucket must accept replica timestamps. */
interface NeededHorizon {
  readonly destination: string;
  /** YYYY-MM-DD, in UTC. */
  readonly day: string;
}

/**
 * The document that lists the replication destinations that reject future-dated versions, each with
 * the latest date rejected. The curator writes it for `azimuth status`.
 */
export const NEEDED_HORIZONS: DocumentKind<
  readonly (NeededHorizon & { readonly bucket: string })[]
> = 'needed-horizons';

/** Builds the failure reason for a version that its destination rejects as future-dated. */
export function horizonReason(timeMs: number): string {
  return REASON_PREFIX + new Date(timeMs).toISOString().slice(0, 10);
}

/** Returns the latest date of the versions that each destination rejected as future-dated. */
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
