import { encodeRecord } from '@azimuth/records';
import type { SessionResponse } from '@azimuth/records';

/** Encodes a success response. Keep `result` last: a caller patches the end of its encoding. */
export function encodeResponse(result: unknown): Buffer {
  return encodeRecord({ ok: true, result } satisfies SessionResponse);
}
