/** The admin API on the wire. See docs/operations/admin-api.md. */
import type { ErrorDetail } from '@azimuth/common';

/** URL path prefix, followed by the operation name. `_azimuth` is not a valid bucket name. */
export const ADMIN_PATH = '/_azimuth/admin/';
/** Media type of a streamed response. Clients that accept it also receive progress lines. */
export const STREAM_TYPE = 'application/x-ndjson';
/** Maximum interval between the lines of a stream, so that both sides detect a dead peer. */
export const HEARTBEAT_MS = 10_000;

export interface Refusal {
  /** A code of `StoreError`. */
  readonly code: string;
  readonly detail: ErrorDetail;
}

/** One line of a response stream. The last has `result` or `error`; a heartbeat is empty. */
export interface ResponseLine {
  readonly progress?: readonly unknown[];
  readonly result?: unknown;
  readonly error?: Refusal;
}
