import { Socket } from 'node:net';

import type { InPlaceReader } from '@azimuth/clients';

/**
 * A connection. `isInPlace` tells whether its bytes arrive through the reader or as `data` events.
 */
export interface OpenedSocket {
  readonly socket: Socket;
  readonly isInPlace: boolean;
}

/**
 * Gives an `onread` to a socket that a server has just accepted (`pauseOnConnect`). `net` offers
 * `onread` only to clients, so we move the socket's handle into a new socket. The constructor
 * option `handle` is internal to `net` and `child_process`, but exists in every Node since 0.10. If
 * the accepted socket has no handle, bytes arrive as its `data` events, which costs more CPU time.
 */
export function readInPlace(accepted: Socket, reader: InPlaceReader): OpenedSocket {
  const owner = accepted as unknown as { _handle: object | null };
  const handle = owner._handle;
  if (handle == null) return { socket: accepted, isInPlace: false };
  owner._handle = null;
  const options = { handle, onread: reader };
  const socket = new Socket(options as ConstructorParameters<typeof Socket>[0]);
  // Without its handle, destroying the old socket only corrects the server's connection count.
  accepted.destroy();
  return { socket, isInPlace: true };
}
