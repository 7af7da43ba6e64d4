import type { Socket } from 'node:net';

import type { Clock } from '../clock';
import { descriptorBudget } from '../process/descriptor-budget';
import { PreAuthQueue } from './pre-auth-queue';

const CONNECTIONS = { min: 16, max: 1_024 };
const TIMEOUT_MS = 60_000;

/** How many unauthenticated connections an internal port may hold. */
export function preAuthLimit(port: 'control' | 'shards', descriptors: number): number {
  const share = descriptorBudget(`${port}Port`, descriptors);
  return Math.max(CONNECTIONS.min, Math.min(CONNECTIONS.max, share));
}

/**
 * Bounds the unauthenticated connections of a port, in number and in time. Above the limit, the
 * address with the most connections loses its oldest, so a flood cannot lock out a peer.
 */
export class PreAuthConnections {
  readonly #queue: PreAuthQueue;
  /**
   * Callbacks that stop counting a connection. Keyed by its endpoints, because Node does not link a
   * TLS socket to its TCP socket.
   */
  readonly #releases = new Map<string, () => void>();

  constructor(limit: number, clock: Clock) {
    this.#queue = new PreAuthQueue({ clientsMax: limit, timeoutMs: TIMEOUT_MS, clock });
  }

  /** Counts a socket that was just accepted, until it closes or is released. */
  add(socket: Socket): void {
    const key = endpointsOf(socket);
    socket.once('close', () => this.#release(key));
    this.renew(socket);
  }

  /** Restarts an unauthenticated socket's timeout, and makes it the last to be evicted. */
  renew(socket: Socket): void {
    this.release(socket);
    this.#releases.set(
      endpointsOf(socket),
      this.#queue.enter(() => socket.destroy(), socket.remoteAddress),
    );
  }

  /** Stops tracking a connection once it authenticates. `socket` may be its TCP or TLS socket. */
  release(socket: Socket): void {
    this.#release(endpointsOf(socket));
  }

  close(): void {
    this.#queue.clear();
  }

  #release(key: string): void {
    this.#releases.get(key)?.();
    this.#releases.delete(key);
  }
}

function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return [localAddress, remoteAddress, remotePort].join();
}
