import { encodeRecord } from '@azimuth/records';
import type { SessionResponse } from '@azimuth/records';

/** Encodes the response to a request that has succeeded. Its last bytes are those of `result`. */
export function encodeResponse(result: unknown): Buffer {
  return encodeRecord({ ok: true, result } satisfies SessionResponse);
}
