import type { AddressInfo, ListenOptions, Server } from 'node:net';

/** The listen address that stands for all IPv6 and IPv4 addresses of the machine. */
export const ALL_ADDRESSES = '::';
/**
 * Connections that may wait to be accepted: the default of Linux's `somaxconn`. With Node's 511, a
 * burst of clients at a busy server gets connection resets.
 */
const BACKLOG = 4_096;

/** Resolves when the server listens. Rejects with the socket error, such as `EADDRINUSE`. */
export function listenOn(server: Server, { host, port, path }: ListenOptions): Promise<void> {
  // Without a host, Node binds `::`, or `0.0.0.0` on a machine without IPv6.
  const address = host === ALL_ADDRESSES ? { port } : { host, port };
  return new Promise((resolve, reject) => {
    // It stays, because a failed accept (EMFILE) must not crash the process.
    server.on('error', reject);
    server.listen(path === undefined ? { ...address, backlog: BACKLOG } : { path }, resolve);
  });
}

/** The port of a server that listens. */
export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

/**
 * Gives a server its connections, and resolves with their port. In a worker the server never
 * listens itself: it gets them as `connection` events, so its `close` does not wait for them.
 */
export type Listen = (server: Server, address: { host: string; port: number }) => Promise<number>;

export const listenAlone: Listen = async (server, address) => {
  await listenOn(server, address);
  return portOf(server);
};
