import type { Socket } from 'node:net';

import type { Network, PreAuthQueue } from '@azimuth/common';

import { readInPlace } from './in-place-socket';

/** The request line and the server name of a TLS ClientHello come within these bytes. */
const FIRST_BYTES_MAX = 1_024;
const ID = /\/([0-9a-f]{32})|\x20([0-9a-f]{32})|\r\n\r\n/;

export interface NamedConnection {
  /** A paused socket that replaces the accepted one. */
  readonly socket: Socket;
  readonly address: string;
  readonly firstBytes: Uint8Array;
  /** The disk that the peer named. Unauthenticated, so used only to choose the worker. */
  readonly diskId: string | undefined;
}

/**
 * Reads a new shard connection until it has named its disk: after a slash in the first request, or
 * after the length of the TLS server name (RFC 6066, section 3). Null when it ends first, or loses
 * its entry in `queue`.
 *
 * @param accepted from a server with `pauseOnConnect`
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
