import { RECEIVE_WINDOW_BYTES } from '../limits';
import { sessionOf } from './call-session';

const widened = new WeakSet<object>();

/**
 * Enlarges the receive window of the call's connection. grpc-js 1.14 has no server option for it,
 * and Node's option only covers streams.
 */
export function widenReceiveWindow(call: object): void {
  const session = sessionOf(call);
  if (session === undefined || session.destroyed || widened.has(session)) return;
  widened.add(session);
  session.setLocalWindowSize(RECEIVE_WINDOW_BYTES);
}
