import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import type { Clock, ThreadLoad } from '@azimuth/common';

const WAIT_MS_MAX = 30_000;
/** A view that is confirmed without a change wakes nobody. */
const POLL_MS = 250;

/**
 * Holds a new request back while the gateway is saturated and its view of the cluster is old. The
 * load is then the likely cause, and a write that a stale view has authorized would be refused.
 * A gateway that is really cut off runs out of work, which ends the wait.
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
