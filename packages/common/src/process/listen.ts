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
