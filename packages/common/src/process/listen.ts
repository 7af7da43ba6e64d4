import type { AddressInfo, ListenOptions, Server } from 'node:net';

/** Resolves when the server listens. Rejects with the socket error, such as `EADDRINUSE`. */
export function listenOn(server: Server, { host, port, path }: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(path === undefined ? { host, port } : { path }, resolve);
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
