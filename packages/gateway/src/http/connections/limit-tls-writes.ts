import type { Socket } from 'node:net';

import type { ByteSink } from '@azimuth/common';

const SMALL_WRITE_BYTES = 64 * 1024;
const LARGE_WRITERS_MAX = 32;

/** The TLS sockets in this process that may write more than `SMALL_WRITE_BYTES` at once. */
const largeWriters = new Set<Socket>();

/**
 * Bounds TLS memory: a connection keeps a buffer as big as its largest write until it closes. So
 * only `LARGE_WRITERS_MAX` connections may make large writes, which cost less CPU.
 */
export function limitTlsWrites(socket: Socket & { encrypted?: boolean }, sink: ByteSink): ByteSink {
  if (socket.encrypted !== true || socket.destroyed || largeWriters.has(socket)) return sink;
  if (largeWriters.size < LARGE_WRITERS_MAX) {
    largeWriters.add(socket);
    socket.once('close', () => largeWriters.delete(socket));
    return sink;
  }
  return async (chunk) => {
    // Even an empty chunk is passed on, because it sends the headers.
    for (let from = 0; from === 0 || from < chunk.length; from += SMALL_WRITE_BYTES)
      await sink(chunk.subarray(from, from + SMALL_WRITE_BYTES));
  };
}
