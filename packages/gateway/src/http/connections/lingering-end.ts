import type { Socket } from 'node:net';

import type { PreAuthQueue } from '@azimuth/common';

/** Lingering close: flushes and half-closes, then discards input until the client closes too. */
export function lingeringEnd(socket: Socket, lingering: PreAuthQueue): void {
  const linger = (): void => {
    if (socket.readableEnded || socket.destroyed) {
      socket.destroy();
      return;
    }
    const leave = lingering.enter(() => socket.destroy(), socket.remoteAddress);
    socket.once('close', leave);
    socket.once('end', () => socket.destroy());
    // Detach the HTTP parser, and discard further input.
    socket.removeAllListeners('data');
    socket.on('data', () => undefined);
    socket.resume();
  };
  if (socket.writable) socket.end();
  if (socket.writableFinished) linger();
  else socket.once('finish', linger);
}
