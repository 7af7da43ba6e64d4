import { ThreadLoad, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { Pipeline } from '../pipeline';
import type { GatewayServer } from '../server';

const INTERVAL_MS = 250;
/** How long this process must have been on time before it may conclude that others are silent. */
const ATTENTIVE_MS_MIN = 1_000;

/**
 * Ends stuck requests until the returned function is called. A gateway that is late or saturated
 * cannot tell a silent leader from responses that it has not read yet, nor a stuck request from a
 * queued one. So it ends none until it has been on time, with CPU to spare, for a while. A gateway
 * that is really cut off soon runs out of work.
 *
 * With the first stuck request of an outage, it closes the idle connections. A client would
 * otherwise wait in vain on each connection of its pool, one after the other (P3).
 *
 * The same timer ends the requests of revoked credentials, whatever the load.
 */
export function keepEndingStuckRequests(
  pipeline: Pick<
    Pipeline,
    'endStuckRequests' | 'endRevokedRequests' | 'isCutOff' | 'requestsInFlight'
  >,
  servers: readonly Pick<GatewayServer, 'closeIdle'>[],
  clock: Clock,
  load: Pick<ThreadLoad, 'isBusy'> = new ThreadLoad(clock, INTERVAL_MS / 2),
): () => void {
  let cancel: () => void = () => undefined;
  let attentiveSinceMs = clock.monotonicMs();
  let hasClosedIdle = false;
  const endStuck = (): void => {
    hasClosedIdle &&= pipeline.isCutOff;
    if (!pipeline.endStuckRequests() || hasClosedIdle) return;
    hasClosedIdle = true;
    for (const server of servers) server.closeIdle();
  };
  const wait = (): void => {
    // A request that begins now cannot be stuck before the next beat.
    const delayMs = pipeline.requestsInFlight > 0 ? INTERVAL_MS : untilBeatMs(clock);
    const dueMs = clock.monotonicMs() + delayMs;
    cancel = clock.schedule(delayMs, () => {
      const nowMs = clock.monotonicMs();
      if (load.isBusy(nowMs) || nowMs - dueMs > INTERVAL_MS) attentiveSinceMs = nowMs;
      wait();
      pipeline.endRevokedRequests();
      if (nowMs - attentiveSinceMs >= ATTENTIVE_MS_MIN) endStuck();
    });
  };
  wait();
  return () => cancel();
}
