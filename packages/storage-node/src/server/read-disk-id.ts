import type { Socket } from 'node:net';

import { readInPlace } from './in-place-socket';

/** The request line and the server name of a TLS ClientHello come within these bytes. */
const FIRST_BYTES_MAX = 1_024;
const WAIT_MS_MAX = 10_000;
const ID = /\/([0-9a-f]{32})|\x20([0-9a-f]{32})|\r\n\r\n/;

export interface NamedConnection {
  /** It replaces the accepted socket, and does not read. */
  readonly socket: Socket;
  readonly firstBytes: Uint8Array;
  /** Not proven: it only chooses the worker, which then authenticates each request. */
  readonly diskId: string | undefined;
}

/**
 * Reads a new shard connection until it has named its disk: after a slash in the first request, or
 * after the length of the TLS server name (RFC 6066, section 3). Null when it ends or stays silent.
 *
 * @param accepted from a server with `pauseOnConnect`
 */
export function readDiskId(accepted: Socket): Promise<NamedConnection | null> {
  return new Promise((resolve) => {
    const bytes = Buffer.alloc(FIRST_BYTES_MAX);
    let filled = 0;
    const { socket } = readInPlace(accepted, {
      buffer: () => bytes.subarray(filled),
      callback: (count) => {
        filled += count;
        const found = ID.exec(bytes.toString('latin1', 0, filled));
        if (found === null && filled < bytes.length) return true;
        socket.setTimeout(0);
        resolve({
          socket,
          firstBytes: bytes.subarray(0, filled),
          diskId: found?.[1] ?? found?.[2],
        });
        return false;
      },
    });
    socket.setTimeout(WAIT_MS_MAX, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => resolve(null));
    socket.resume();
  });
}
