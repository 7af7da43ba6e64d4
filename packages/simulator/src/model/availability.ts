/** Checks the availability guarantee (P3 in ARCHITECTURE.md) against the injected disruptions. */
import type { Server } from '../deployment';
import { RECOVERY_MS } from '../disruptions';
import type { Disruptions } from '../disruptions';
import type { Period } from './key-history';

/** How long requests may fail or wait after a zone has failed or returned. */
export const OUTAGE_MS_MAX = { read: 5_000, write: 10_000 } as const;

/**
 * Returns the deadline for a request through `gateway`, with its retries: `OUTAGE_MS_MAX` after it
 * was sent or after a disruption last began or ended, whichever is later. Returns Infinity if more
 * than one zone of three is disrupted, or the gateway's own zone is.
 */
export function promisedByMs(
  disruptions: Disruptions,
  gateway: Server,
  kind: keyof typeof OUTAGE_MS_MAX,
  { fromMs, toMs }: Period,
): number {
  if (!disruptions.isWithinPromise(gateway.region, fromMs, toMs)) return Infinity;
  const recent = disruptions.during(gateway.region, fromMs - RECOVERY_MS, toMs);
  const isNear = ({ region, zone }: Server): boolean =>
    region === gateway.region && zone === gateway.zone;
  if (recent.some(({ servers }) => servers.some(isNear))) return Infinity;
  const changesMs = recent.flatMap((each) => [each.fromMs, each.untilMs]);
  return Math.max(fromMs, ...changesMs.filter((atMs) => atMs <= toMs)) + OUTAGE_MS_MAX[kind];
}

/**
 * True when a request took longer than a zone failover may take. Always false during a partial
 * failure such as a cut link, where the client is expected to retry through another gateway.
 */
export function isLate(
  disruptions: Disruptions,
  gateway: Server,
  kind: keyof typeof OUTAGE_MS_MAX,
  period: Period,
): boolean {
  const { fromMs, toMs } = period;
  return (
    toMs - fromMs > OUTAGE_MS_MAX[kind] &&
    toMs > promisedByMs(disruptions, gateway, kind, period) &&
    disruptions.during(gateway.region, fromMs, toMs).every(({ effect }) => effect !== 'impaired')
  );
}
