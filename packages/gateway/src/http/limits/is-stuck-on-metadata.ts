import type { IncomingMessage } from 'node:http';

import { CUT_OFF_AGE_MS } from '@azimuth/cluster-client';

/** A linearizable read takes milliseconds. After this time it is waiting for a leader. */
const STUCK_READ_MS = 1_000;
const STUCK_WRITE_MS = 4_000;

/**
 * Whether a gateway that is cut off should fail a request without progress for `waitedMs`. One that
 * waited before the metadata fell silent is under backpressure, so its time counts from the
 * cut-off. Otherwise one late response of a busy leader would fail every queued transfer.
 */
export function isStuckOnMetadata(
  { method }: Pick<IncomingMessage, 'method'>,
  waitedMs: number,
  silentMs: number,
): boolean {
  const stuckMs = waitedMs > silentMs ? silentMs - CUT_OFF_AGE_MS : waitedMs;
  return stuckMs > (method === 'GET' || method === 'HEAD' ? STUCK_READ_MS : STUCK_WRITE_MS);
}
