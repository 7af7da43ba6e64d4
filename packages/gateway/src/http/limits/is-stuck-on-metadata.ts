import type { IncomingMessage } from 'node:http';

import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';

/** How long a GET or HEAD may wait for an unreachable metadata service before it is failed. */
const STUCK_READ_MS = 1_000;
const STUCK_WRITE_MS = 4_000;

/**
 * Whether a gateway cut off from the metadata service should fail a request stalled for `waitedMs`.
 * A request that was waiting before the outage is timed only from the outage's detection. Otherwise
 * even a brief outage would at once fail all requests that backpressure had delayed.
 */
export function isStuckOnMetadata(
  { method }: Pick<IncomingMessage, 'method'>,
  waitedMs: number,
  unresponsiveMs: number,
): boolean {
  const stuckMs = waitedMs > unresponsiveMs ? unresponsiveMs - CUT_OFF_AGE_MS : waitedMs;
  return stuckMs > (method === 'GET' || method === 'HEAD' ? STUCK_READ_MS : STUCK_WRITE_MS);
}
