import { untilBeatMs } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { Pipeline } from '../pipeline';
import type { GatewayServer } from '../server';

const INTERVAL_MS = 250;
/** How long this process must have been on time before it may conclude that others are silent. */
const ATTENTIVE_MS_MIN = 1_000;

/**
 * Ends stuck requests until the returned function is called. On a busy machine, the gateway itself
 * may be late: leaders have answered, but it has not read their answers yet. So it ends no request
 * until it has been on time for a while.
 *
 * With the first stuck request of an outage, it closes the idle connections. A client would
 * otherwise wait in vain on each connection of its pool, one after the other (P3).
 */
export function keepEndingStuckRequests(
  pipeline: Pick<Pipeline, 'endStuckRequests' | 'isCutOff' | 'requestsInFlight'>,
  servers: readonly Pick<GatewayServer, 'closeIdle'>[],
  clock: Clock,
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
      if (nowMs - dueMs > INTERVAL_MS) attentiveSinceMs = nowMs;
      wait();
      if (nowMs - attentiveSinceMs >= ATTENTIVE_MS_MIN) endStuck();
    });
  };
  wait();
  return () => cancel();
}
