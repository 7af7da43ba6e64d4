import type { Socket } from 'node:net';

import type { InPlaceReader, Network } from '@azimuth/common';

/** A socket that reads straight into our buffers if `isInPlace`, and else emits `data` events. */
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
  // The file descriptor now belongs to `socket`, so this does not close the connection.
  if (socket !== accepted) accepted.destroy();
  return { socket, isInPlace: true };
}
