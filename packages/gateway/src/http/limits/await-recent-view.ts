import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import type { Clock, ThreadLoad } from '@azimuth/common';

const WAIT_MS_MAX = 30_000;
/** How often a delayed request checks the cluster view's age. A refresh may emit no event. */
const POLL_MS = 250;

/**
 * Delays a new request while the gateway is saturated and its cluster view is stale. Overload has
 * probably delayed the refresh, and writes would be rejected until it arrives. If the cause is a
 * network partition instead, the wait ends as soon as the gateway is no longer busy.
 *
 * @returns undefined when there is no need to wait
 */
export function awaitRecentView(
  { view, clock }: { readonly view: Pick<ClusterView, 'ageMs'>; readonly clock: Clock },
  load: Pick<ThreadLoad, 'isBusy'>,
  leftMs = WAIT_MS_MAX,
): Promise<void> | undefined {
  if (leftMs <= 0 || view.ageMs() <= CUT_OFF_AGE_MS || !load.isBusy()) return undefined;
  return clock.sleep(POLL_MS).then(() => awaitRecentView({ view, clock }, load, leftMs - POLL_MS));
}
