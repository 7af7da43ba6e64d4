import type { BodySink } from '../store/shard-store';

/**
 * The state of an HTTP connection. Each request passes through these, omitting some:
 *
 * - `head`: reading the request line and headers.
 * - `held`: paused until the handler asks for the body.
 * - `body`: streaming the body to the handler's sink.
 * - `skip`: discarding the body, because the handler responded first or its sink failed.
 * - `response`: sending the response.
 *
 * After the last request, `ending` follows instead of `head`. `closed` may follow every state.
 */
export type ConnectionState =
  | HeadState
  | HeldState
  | BodyState
  | SkipState
  | ResponseState
  /** We have ended our side. Bytes are ignored until the socket has sent everything. */
  | { readonly kind: 'ending' }
  | { readonly kind: 'closed' };

/** Waits for a complete request head. */
export interface HeadState {
  readonly kind: 'head';
  /** How many bytes of the request line and headers are buffered so far. */
  filledBytes: number;
}

interface Exchanging {
  /** The connection closes after this exchange. */
  readonly isLast: boolean;
}

/** The headers are parsed, and the socket is paused until the handler asks for the body. */
interface HeldState extends Exchanging {
  readonly kind: 'held';
  readonly missingBytes: number;
}

/** The connection state in which the request body is streamed to `sink`. */
export interface BodyState extends Exchanging {
  readonly kind: 'body';
  missingBytes: number;
  readonly sink: BodySink;
  /** True while the sink applies backpressure. */
  isWaiting: boolean;
  resolve(): void;
  reject(error: unknown): void;
}

/** The request body is read and discarded. */
export interface SkipState extends Exchanging {
  readonly kind: 'skip';
  missingBytes: number;
  readonly hasResponded: boolean;
}

/** The request is completely received, and the response is not yet completely sent. */
export interface ResponseState extends Exchanging {
  readonly kind: 'response';
}
