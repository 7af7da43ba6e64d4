import { encodeRecord } from '@azimuth/records';
import type { SessionResponse } from '@azimuth/records';

/**
 * Encodes a success response. Keep `result` last: for a watch response, the caller replaces the
 * final byte, a null at the end of `result`, with the already encoded cluster map.
 */
export function encodeResponse(result: unknown): Buffer {
  return encodeRecord({ ok: true, result } satisfies SessionResponse);
}
