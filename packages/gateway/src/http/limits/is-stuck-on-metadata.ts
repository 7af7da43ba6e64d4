import type { IncomingMessage } from 'node:http';

import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';

/** How long a GET or HEAD may wait for an unreachable metadata service before it is failed. */
const STUCK_READ_MS = 1_000;
const STUCK_WRITE_MS = 4_000;

/**
 * Whether to fail a request stalled for `waitedMs`, when the metadata service has been silent for
 * `unresponsiveMs`. A request that stalled before the outage is timed only from its detection.
 * Otherwise even a brief outage would at once fail all requests that backpressure had delayed.
 */
export function isStuckOnMetadata(
  { method }: Pick<IncomingMessage, 'method'>,
  waitedMs: number,
  unresponsiveMs: number,
): boolean {
  const stuckMs = waitedMs > unresponsiveMs ? unresponsiveMs - CUT_OFF_AGE_MS : waitedMs;
  return stuckMs > (method === 'GET' || method === 'HEAD' ? STUCK_READ_MS : STUCK_WRITE_MS);
}
