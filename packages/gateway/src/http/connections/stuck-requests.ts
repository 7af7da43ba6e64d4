import { ThreadLoad, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { Pipeline } from '../pipeline';
import type { GatewayServer } from '../server';

const INTERVAL_MS = 250;
/** How long the event loop must have kept up before peers may be judged unresponsive. */
const RESPONSIVE_MS_MIN = 1_000;

/**
 * Periodically fails requests that are stuck on unreachable metadata, until the returned function
 * is called. Overload also makes requests look stuck, so none is failed until the event loop has
 * kept up for a while. This cannot hide a real partition, in which the gateway soon goes idle.
 *
 * The first stuck request of an outage also closes the idle connections. Otherwise a client would
 * time out on each of its pooled connections in turn (P3).
 *
 * The same timer aborts requests with revoked credentials, whatever the load.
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
  let responsiveSinceMs = clock.monotonicMs();
  let hasClosedIdle = false;
  const endStuck = (): void => {
    hasClosedIdle &&= pipeline.isCutOff;
    if (!pipeline.endStuckRequests() || hasClosedIdle) return;
    hasClosedIdle = true;
    for (const server of servers) server.closeIdle();
  };
  const wait = (): void => {
    // When idle, fire together with the process's other periodic timers, to save CPU wakeups.
    const delayMs = pipeline.requestsInFlight > 0 ? INTERVAL_MS : untilBeatMs(clock);
    const dueMs = clock.monotonicMs() + delayMs;
    cancel = clock.schedule(delayMs, () => {
      const nowMs = clock.monotonicMs();
      if (load.isBusy(nowMs) || nowMs - dueMs > INTERVAL_MS) responsiveSinceMs = nowMs;
      wait();
      pipeline.endRevokedRequests();
      if (nowMs - responsiveSinceMs >= RESPONSIVE_MS_MIN) endStuck();
    });
  };
  wait();
  return () => cancel();
}
