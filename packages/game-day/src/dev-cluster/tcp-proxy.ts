import { Agent } from 'node:http';
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';

import { listenOn, portOf, StoreError } from '@azimuth/common';
import type { Clock, HostPort } from '@azimuth/common';

import { probe } from './dev-process';

const CONNECT_TIMEOUT_MS = 1_000;
const CONNECTIONS_MAX = 4_096;

/** A TCP proxy that can check the health of its targets. `serve` chooses the target of a client. */
export class TcpProxy {
  /**
   * Keep-alive agent for health probes. A new connection costs a gateway as much as a small GET.
   */
  readonly #probes = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;
  #cancelCheck: () => void = () => undefined;
  #isClosed = false;

  /** @param serve handles each accepted client socket, which starts out paused */
  constructor(serve: (client: Socket) => unknown, connectionsMax = CONNECTIONS_MAX) {
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      serve(this.track(client).pause());
    });
    this.#server.maxConnections = connectionsMax;
  }

  get port(): number {
    return portOf(this.#server);
  }

  /** Registers `socket`, so that `cutConnections` and `close` destroy it. */
  track(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.on('error', () => socket.destroy());
    return socket.on('close', () => this.#sockets.delete(socket));
  }

  /** Starts accepting connections. @throws StoreError UNAVAILABLE when the port is taken */
  async listen(address: HostPort): Promise<void> {
    await listenOn(this.#server, address).catch((error: unknown) => {
      throw new StoreError('UNAVAILABLE', { reason: 'the port is in use', ...address }, error);
    });
  }

  /** Runs `check` after each pause of `intervalMs`, until `close`. */
  checkEvery(intervalMs: number, clock: Clock, check: () => Promise<unknown>): void {
    if (this.#isClosed) return;
    this.#cancelCheck = clock.schedule(intervalMs, () => {
      void check().then(() => this.checkEvery(intervalMs, clock, check));
    });
  }

  async statusOf(url: string): Promise<number | null> {
    return (await probe(url, this.#probes))?.status ?? null;
  }

  cutConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelCheck();
    this.#probes.destroy();
    this.#server.close();
    this.cutConnections();
  }
}

/**
 * Connects `client` to `target` in both directions, and returns the upstream socket. Returns null
 * when the target refuses or times out, or the client has disconnected.
 */
export async function forward(client: Socket, target: HostPort): Promise<Socket | null> {
  const upstream = await connectTo(target);
  if (upstream === null || client.destroyed) {
    upstream?.destroy();
    return null;
  }
  upstream.on('error', () => upstream.destroy());
  upstream.on('close', () => client.destroy());
  client.on('close', () => upstream.destroy());
  client.pipe(upstream);
  upstream.pipe(client);
  return upstream;
}

function connectTo({ host, port }: HostPort): Promise<Socket | null> {
  return new Promise((resolve) => {
    const options = { allowHalfOpen: true, noDelay: true, timeout: CONNECT_TIMEOUT_MS };
    const socket = connect({ host, port, ...options });
    const giveUp = (): void => {
      socket.destroy();
      resolve(null);
    };
    socket.once('timeout', giveUp);
    socket.once('error', giveUp);
    socket.once('connect', () => {
      socket.setTimeout(0);
      socket.removeListener('timeout', giveUp);
      resolve(socket);
    });
  });
}
