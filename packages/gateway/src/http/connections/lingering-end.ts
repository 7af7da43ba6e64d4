import type { Socket } from 'node:net';

import type { PreAuthQueue } from '@azimuth/common';

/**
 * Ends a connection in two steps. We end our side once everything is written, and close the
 * connection when the client has ended its side too. Until then, we read and drop what the client
 * sends. `WireConnection.linger` does the same for connections that Node does not read itself.
 */
export function lingeringEnd(socket: Socket, lingering: PreAuthQueue): void {
  const linger = (): void => {
    if (socket.readableEnded || socket.destroyed) {
      socket.destroy();
      return;
    }
    const leave = lingering.enter(() => socket.destroy(), socket.remoteAddress);
    socket.once('close', leave);
    socket.once('end', () => socket.destroy());
    // Takes the bytes away from the HTTP parser.
    socket.removeAllListeners('data');
    socket.on('data', () => undefined);
    socket.resume();
  };
  if (socket.writable) socket.end();
  if (socket.writableFinished) linger();
  else socket.once('finish', linger);
}
