/** The admin API on the wire. See docs/operations/admin-api.md. */
import type { ErrorDetail } from '@azimuth/common';

/** The name of an operation follows. No bucket can have this name. */
export const ADMIN_PATH = '/_azimuth/admin/';
/** A client that accepts this type gets the progress too. */
export const STREAM_TYPE = 'application/x-ndjson';
/** A stream has a line at least this often, so that both sides notice a dead peer. */
export const HEARTBEAT_MS = 10_000;

export interface Refusal {
  /** A code of `StoreError`. */
  readonly code: string;
  readonly detail: ErrorDetail;
}

/** The last line of a stream has `result` or `error`. A heartbeat has no field. */
export interface AnswerLine {
  readonly progress?: readonly unknown[];
  readonly result?: unknown;
  readonly error?: Refusal;
}
