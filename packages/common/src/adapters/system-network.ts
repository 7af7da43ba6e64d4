import { Agent, createServer as createHttpServer, request } from 'node:http';
import { Agent as HttpsAgent, request as requestHttps } from 'node:https';
import { connect, createServer, Socket } from 'node:net';
import type { AddressInfo, ListenOptions, Server } from 'node:net';
import { networkInterfaces } from 'node:os';

import { assert } from '../assert';
import { ALL_ADDRESSES } from '../network';
import type { Network } from '../network';
import { guardedLookup } from './credential-endpoints';

/**
 * Connections that may wait to be accepted: the default of Linux's `somaxconn`. With Node's 511, a
 * burst of clients at a busy server gets connection resets.
 */
const BACKLOG = 4_096;

export const systemNetwork: Network = {
  createServer: (options) => createServer(options),
  createHttpServer: (options) => createHttpServer(options),
  async listen(server, address) {
    await listenOn(server, address);
    return portOf(server);
  },
  connect: ({ host, port }, reader) => connect({ host, port, ...(reader && { onread: reader }) }),
  readInPlace(accepted, reader) {
    // `net` offers `onread` only to clients, so the handle moves into a new socket. There is no
    // public API for it, but Node has passed sockets to child processes in this way since 0.10.
    const owner = accepted as unknown as { _handle: object | null };
    const options = {
      handle: owner._handle,
      onread: reader,
      allowHalfOpen: accepted.allowHalfOpen,
    };
    assert(options.handle !== null, 'accepted a socket without a handle');
    owner._handle = null;
    return new Socket(options);
  },
  createAgent: ({ protocol }, options) =>
    new (protocol === 'https:' ? HttpsAgent : Agent)({ ...options, keepAlive: true }),
  request(url, options) {
    const open = url.protocol === 'https:' ? requestHttps : request;
    return open(url, { ...options, lookup: guardedLookup(url, options.lookup) });
  },
  interfaces: () => Object.values(networkInterfaces()).flatMap((each) => each ?? []),
};

/** Resolves when the server listens. Rejects with the socket error, such as `EADDRINUSE`. */
export function listenOn(server: Server, { host, port, path }: ListenOptions): Promise<void> {
  // Without a host, Node binds `::`, or `0.0.0.0` on a machine without IPv6.
  const address = host === ALL_ADDRESSES ? { port } : { host, port };
  return new Promise((resolve, reject) => {
    // This listener is never removed, so that a failed accept (EMFILE) cannot crash the process.
    server.on('error', reject);
    server.listen(path === undefined ? { ...address, backlog: BACKLOG } : { path }, resolve);
  });
}

export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}
