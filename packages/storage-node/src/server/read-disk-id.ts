import type { Socket } from 'node:net';

import type { Network, PreAuthQueue } from '@azimuth/common';

import { readInPlace } from './in-place-socket';

/** Most bytes to search for the disk id, which is in the request line or the TLS server name. */
const FIRST_BYTES_MAX = 1_024;
const ID = /\/([0-9a-f]{32})|\x20([0-9a-f]{32})|\r\n\r\n/;

export interface NamedConnection {
  /** The connection's socket, paused. Use it instead of the one passed to `readDiskId`. */
  readonly socket: Socket;
  readonly address: string;
  readonly firstBytes: Uint8Array;
  /** The disk that the peer named. Unauthenticated, so used only to choose the worker. */
  readonly diskId: string | undefined;
}

/**
 * Reads a new connection up to the disk id in its first request path or its TLS server name (RFC
 * 6066, section 3). Returns null if the connection closes first or is evicted from `queue`.
 *
 * @param accepted a socket from a server with `pauseOnConnect`
 */
export function readDiskId(
  network: Network,
  accepted: Socket,
  queue: PreAuthQueue,
): Promise<NamedConnection | null> {
  return new Promise((resolve) => {
    const address = accepted.remoteAddress ?? '';
    const bytes = Buffer.alloc(FIRST_BYTES_MAX);
    let filled = 0;
    const { socket } = readInPlace(network, accepted, {
      buffer: () => bytes.subarray(filled),
      callback: (count) => {
        filled += count;
        const found = ID.exec(bytes.toString('latin1', 0, filled));
        if (found === null && filled < bytes.length) return true;
        leave();
        resolve({
          socket,
          address,
          firstBytes: bytes.subarray(0, filled),
          diskId: found?.[1] ?? found?.[2],
        });
        return false;
      },
    });
    const leave = queue.enter(() => socket.destroy(), address);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      leave();
      resolve(null);
    });
    socket.resume();
  });
}
