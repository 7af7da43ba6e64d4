import { ThreadLoad, untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { Pipeline } from '../pipeline';
import type { GatewayServer } from '../server';

const INTERVAL_MS = 250;
/** No request is failed as stuck for this long after our own event loop was overloaded. */
const RESPONSIVE_MS_MIN = 1_000;

/**
 * Periodically fails requests that wait for unreachable metadata nodes, until the returned function
 * is called. Overload also makes requests look stuck, so none is failed while the event loop is, or
 * just was, busy. In a real partition all requests block, so the loop soon goes idle.
 *
 * The first stuck request of an outage also closes the idle client connections. Otherwise a client
 * would time out on each of its pooled connections in turn (availability guarantee P3).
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
