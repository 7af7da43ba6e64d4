import type { BodySink } from '../store/shard-store';

/**
 * The state of a connection, and what follows it:
 *
 *     head      held, or answer if there is no body
 *     held      body, or skip if the answer comes first
 *     body      answer, or skip if the sink failed
 *     skip      answer, or head if it was answered before
 *     answer    head
 *
 * After the last exchange, `ending` follows instead of `head`. `closed` may follow every state.
 */
export type ConnectionState =
  | HeadState
  | HeldState
  | BodyState
  | SkipState
  | AnswerState
  /** We have ended our side. Bytes are ignored until the socket has sent everything. */
  | { readonly kind: 'ending' }
  | { readonly kind: 'closed' };

/** Waits for a complete request head. */
export interface HeadState {
  readonly kind: 'head';
  /** Bytes of the head at the start of the scratch buffer. */
  filledBytes: number;
}

/** In each state of an exchange. */
interface Exchanging {
  /** The connection closes after this exchange. */
  readonly isLast: boolean;
}

/** The body waits until `receive` is called. */
interface HeldState extends Exchanging {
  readonly kind: 'held';
  readonly missingBytes: number;
}

/** The sink receives the body. */
export interface BodyState extends Exchanging {
  readonly kind: 'body';
  /** Bytes that have not arrived yet. */
  missingBytes: number;
  readonly sink: BodySink;
  /** The sink asked the sender to wait. */
  isWaiting: boolean;
  resolve(): void;
  reject(error: unknown): void;
}

/** The body is read and ignored. */
export interface SkipState extends Exchanging {
  readonly kind: 'skip';
  missingBytes: number;
  readonly isAnswered: boolean;
}

/** The body is complete, the answer is not. */
export interface AnswerState extends Exchanging {
  readonly kind: 'answer';
}
