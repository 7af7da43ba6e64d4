import type { Socket } from 'node:net';

import type { InPlaceReader, Network } from '@azimuth/common';

/**
 * A connection. `isInPlace` tells whether its bytes arrive through the reader or as `data` events.
 */
export interface OpenedSocket {
  readonly socket: Socket;
  readonly isInPlace: boolean;
}

/** Replaces a newly accepted socket (`pauseOnConnect`) with one that reads without copying. */
export function readInPlace(
  network: Network,
  accepted: Socket,
  reader: InPlaceReader,
): OpenedSocket {
  const socket = network.readInPlace(accepted, reader);
  // `socket` took over the connection, so this only decrements the server's connection count.
  if (socket !== accepted) accepted.destroy();
  return { socket, isInPlace: true };
}
