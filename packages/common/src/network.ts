import type { Agent, ClientRequest, Server as HttpServer, ServerOptions } from 'node:http';
import type { RequestOptions } from 'node:https';
import type { Server, ServerOpts, Socket } from 'node:net';

import type { HostPort } from './address';
import type { Clock } from './clock';

/** The listen address that stands for all IPv6 and IPv4 addresses of the machine. */
export const ALL_ADDRESSES = '::';

/**
 * The TCP stack of a process, with HTTP/1.1 on top. It returns Node's own types, so that production
 * pays for no wrapper. Errors have the codes of the operating system, such as `ECONNREFUSED`.
 */
export interface Network {
  createServer(options?: Pick<ServerOpts, 'pauseOnConnect' | 'allowHalfOpen'>): Server;
  createHttpServer(options: ServerOptions): HttpServer;
  readonly listen: Listen;
  /** Opens a TCP connection. With a `reader`, the socket emits no `data` events. */
  connect(address: HostPort, reader?: InPlaceReader): Socket;
  /**
   * Reads an accepted socket straight into the buffers of `reader`. It may return a replacement
   * socket to use from then on. The caller must still destroy `accepted` in the end, or the server
   * keeps counting it as an open connection.
   */
  readInPlace(accepted: Socket, reader: InPlaceReader): Socket;
  /** Creates a pool of keep-alive connections for the protocol of `url`. */
  createAgent(url: URL, options: { maxSockets: number; ca?: string | undefined }): Agent;
  /** Opens an HTTP or HTTPS request. Use it through `sendHttp`, which enforces limits. */
  request(url: URL, options: RequestOptions): ClientRequest;
  /** Lists the IP addresses of the machine. Loopback addresses are `internal`. */
  interfaces(): readonly { readonly address: string; readonly internal: boolean }[];
}

export interface NetworkContext {
  readonly network: Network;
  readonly clock: Clock;
}

/**
 * Binds a server until its `close`, and resolves with the port; port 0 picks a free one. Rejects
 * with the socket error, such as `EADDRINUSE`. In a worker process and in the simulator, the server
 * is handed connections accepted elsewhere, so its `close` does not wait for them to end.
 */
export type Listen = (server: Server, address: HostPort) => Promise<number>;

/** Lets the kernel write directly into the application's buffers (`onread` of `net.connect`). */
export interface InPlaceReader {
  /** Returns the target of the next read. It is called at the start, and after each `callback`. */
  readonly buffer: () => Uint8Array;
  /** Called after `count` bytes were read into `buffer()`. Return false to pause the socket. */
  readonly callback: (count: number, bytes: Uint8Array) => boolean;
}

/** True when a server could listen on the address right now. */
export async function isPortFree(network: Network, host: string, port: number): Promise<boolean> {
  const server = network.createServer().on('connection', (socket) => socket.destroy());
  try {
    await network.listen(server, { host, port });
  } catch {
    return false;
  }
  server.close();
  return true;
}
