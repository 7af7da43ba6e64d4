import type { IncomingMessage } from 'node:http';

import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';

/** How long a GET or HEAD may stall in a partition. Normally, metadata reads take milliseconds. */
const STUCK_READ_MS = 1_000;
const STUCK_WRITE_MS = 4_000;

/**
 * Whether a partitioned gateway should fail a request that has stalled for `waitedMs`. A stall that
 * predates the metadata outage is backpressure, so it counts only from when the partition was
 * detected. Otherwise one late response from a busy leader would fail every queued transfer.
 */
export function isStuckOnMetadata(
  { method }: Pick<IncomingMessage, 'method'>,
  waitedMs: number,
  unresponsiveMs: number,
): boolean {
  const stuckMs = waitedMs > unresponsiveMs ? unresponsiveMs - CUT_OFF_AGE_MS : waitedMs;
  return stuckMs > (method === 'GET' || method === 'HEAD' ? STUCK_READ_MS : STUCK_WRITE_MS);
}
