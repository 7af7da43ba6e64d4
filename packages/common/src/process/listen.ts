import type { AddressInfo, ListenOptions, Server } from 'node:net';

/** The listen address that stands for all IPv6 and IPv4 addresses of the machine. */
export const ALL_ADDRESSES = '::';

/**
 * Calls `listen` with `host`. For {@link ALL_ADDRESSES} on a machine without IPv6, it calls it
 * again for all IPv4 addresses.
 */
export async function listenDualStack<Host extends string | undefined, Result>(
  host: Host,
  listen: (host: Host | '0.0.0.0') => Promise<Result>,
): Promise<Result> {
  try {
    return await listen(host);
  } catch (error) {
    // grpc-js has the error code only in its message.
    const lacksIpv6 = /EAFNOSUPPORT|EPROTONOSUPPORT|EADDRNOTAVAIL/.test(String(error));
    if (host !== ALL_ADDRESSES || !lacksIpv6) throw error;
    return listen('0.0.0.0');
  }
}

/** Resolves when the server listens. Rejects with the socket error, such as `EADDRINUSE`. */
export function listenOn(server: Server, options: ListenOptions): Promise<void> {
  const { port, path } = options;
  const listen = (host: string | undefined): Promise<void> =>
    new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(path === undefined ? { host, port } : { path }, resolve);
    });
  return listenDualStack(options.host, listen);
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
