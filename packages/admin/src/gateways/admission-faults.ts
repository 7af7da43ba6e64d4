import type { ClusterAccess } from '../cluster-access';
import { queryGateways } from './gateway-peers';
import { ADMISSION_LIMITS, SLOT_MS } from './request-log';
import type { ActivitySlot, AdmissionLimit } from './request-log';

/**
 * How far back `status` looks for requests rejected by admission control. It exceeds the queue
 * timeout, so a queue that stays full always has a rejection in this window.
 */
const RECENT_MS = 120_000;
const REMEDIES: Record<AdmissionLimit, string> = {
  bodyMemoryBytes: 'raise `bodyMemoryBytes` or the descriptor limit',
  requestsInFlightMax: 'raise `requestsInFlightMax` and `connectionsMax`',
};

/** The admission queues that have rejected clients recently, each as `reason; advice`. */
export async function admissionFaults(cluster: ClusterAccess): Promise<string[]> {
  if (cluster.rootKey === null) return [];
  const fromSlot = Math.floor((cluster.clock.wallMs() - RECENT_MS) / SLOT_MS);
  return describeRejections(await queryGateways(cluster, () => ({ kind: 'activity', fromSlot })));
}

/** Returns a message for each admission limit at which some gateway rejected requests. Pure. */
export function describeRejections(
  activity: readonly (readonly [gateway: string, slots: readonly ActivitySlot[] | null])[],
): string[] {
  return ADMISSION_LIMITS.flatMap((limit) => {
    const gateways = activity
      .filter(([, slots]) => slots?.some(({ limitsReached }) => limitsReached?.includes(limit)))
      .map(([gateway]) => gateway);
    if (gateways.length === 0) return [];
    return (
      `the admission queue of ${gateways.join(', ')} rejects clients at ${limit}; ` +
      `${REMEDIES[limit]}, add gateways, or reduce the load: see docs/operations/overload.md`
    );
  });
}
