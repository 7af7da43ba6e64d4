import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

import { clientNetworkOf, normalizedIp, Tally } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { IpRanges } from '@azimuth/iam';

import { BodyBuffers } from './body-buffers';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** Connection limit per IPv4 address or IPv6 /64, the usual allocation for one customer. */
  readonly connectionsPerAddressMax: number;
  /** Proxies, each with many clients. Their connections count only towards `connectionsMax`. */
  readonly trustedProxies: IpRanges;
  readonly logger: Logger;
}

/** The fields of a socket that identify its client. An `HttpConnection` has them too. */
export type Peer = Pick<Socket, 'remoteAddress' | 'remotePort' | 'localPort'>;

export interface OpenConnection {
  readonly socket: Socket;
  readonly peer: string;
  /** The client address or IPv6 /64 whose connection limit applies. */
  readonly source: string;
  /** Unfinished responses, in request order. */
  readonly responses: Set<ServerResponse>;
  /** True after a malformed request. The connection serves no further requests. */
  isRefused: boolean;
}

/**
 * Tracks a gateway's connections and enforces their limits. At the limit, a new connection evicts
 * the longest-idle one of the address that has the most, so Slowloris attacks and floods lock
 * nobody out. A busy connection is evicted only if its address has over twice as many as the
 * newcomer's. If none can be evicted, the new connection is closed without a response.
 */
export class OpenConnections {
  readonly bodyBuffers = new BodyBuffers();
  readonly #limits: ConnectionLimits;
  readonly #byPeer = new Map<string, OpenConnection>();
  readonly #bySocket = new WeakMap<Peer, OpenConnection>();
  readonly #countBySource = new Tally();
  /** Connections with no pending response, longest idle first. */
  readonly #idle = new Set<OpenConnection>();

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  /** Counts the connection until it closes. Returns false when there are too many. */
  admit(socket: Socket): boolean {
    const source = sourceOf(socket.remoteAddress ?? '', this.#limits.trustedProxies);
    if (!this.#ensureCapacity(source)) return false;
    const peer = peerOf(socket);
    const open: OpenConnection = { socket, peer, source, responses: new Set(), isRefused: false };
    this.#byPeer.set(peer, open);
    this.#countBySource.add(source, 1);
    this.#idle.add(open);
    socket.once('close', () => this.#forget(open));
    return true;
  }

  /** Returns the connection that a socket belongs to, or undefined when it has closed. */
  of(socket: Peer): OpenConnection | undefined {
    const known = this.#bySocket.get(socket);
    if (known !== undefined) return known;
    const found = this.#byPeer.get(peerOf(socket));
    if (found !== undefined) this.#bySocket.set(socket, found);
    return found;
  }

  /** Resolves when the connections that are open now have closed. */
  async closed(): Promise<void> {
    const closeOf = ({ socket }: OpenConnection) =>
      new Promise((resolve) => socket.once('close', resolve));
    await Promise.all(Array.from(this.#byPeer.values(), closeOf));
  }

  closeIdle(): void {
    for (const { socket } of this.#idle) socket.destroy();
  }

  beginResponse(connection: OpenConnection, response: ServerResponse): void {
    connection.responses.add(response);
    this.#idle.delete(connection);
  }

  endResponse(connection: OpenConnection, response: ServerResponse): void {
    connection.responses.delete(response);
    if (connection.responses.size === 0 && this.#isOpen(connection)) this.#idle.add(connection);
  }

  #isOpen(connection: OpenConnection): boolean {
    return this.#byPeer.get(connection.peer) === connection;
  }

  #forget(connection: OpenConnection): void {
    if (!this.#isOpen(connection)) return;
    const { peer, source } = connection;
    this.#byPeer.delete(peer);
    this.#idle.delete(connection);
    this.#countBySource.add(source, -1);
  }

  #ensureCapacity(source: string): boolean {
    const { connectionsMax, connectionsPerAddressMax, logger } = this.#limits;
    const ofSource = this.#countBySource.of(source);
    const isSourceFull =
      ofSource >= connectionsPerAddressMax && !this.#limits.trustedProxies.has(source);
    if (!isSourceFull && this.#byPeer.size < connectionsMax) return true;
    const replaced = isSourceFull ? firstOf(this.#idle, source) : this.#victimFor(ofSource);
    if (replaced !== undefined) {
      this.#forget(replaced);
      replaced.socket.destroy();
      return true;
    }
    const refusal = isSourceFull
      ? { limit: 'connectionsPerAddressMax', inUse: ofSource, max: connectionsPerAddressMax }
      : { limit: 'connectionsMax', inUse: this.#byPeer.size, max: connectionsMax };
    logger.warn({ ...refusal, address: source }, 'connection refused');
    return false;
  }

  /** Chooses a connection to close, to admit one from an IP address that has `ownCount` open. */
  #victimFor(ownCount: number): OpenConnection | undefined {
    let [largest, most] = ['', 0];
    for (const [source, count] of this.#countBySource.held) {
      if (count > most) [largest, most] = [source, count];
    }
    const idle =
      firstOf(this.#idle, largest) ??
      [...this.#idle].find(({ source }) => this.#countBySource.of(source) >= ownCount);
    const isFlood = most > 2 * (ownCount + 1) && !this.#limits.trustedProxies.has(largest);
    return idle ?? (isFlood ? firstOf(this.#byPeer.values(), largest) : undefined);
  }
}

function firstOf(
  connections: Iterable<OpenConnection>,
  source: string,
): OpenConnection | undefined {
  for (const connection of connections) if (connection.source === source) return connection;
  return undefined;
}

function peerOf({ remoteAddress = '', remotePort = 0, localPort = 0 }: Peer): string {
  return `${remoteAddress} ${remotePort} ${localPort}`;
}

/** Returns the key for per-client limits: the address, cut to /64 for IPv6 except for proxies. */
function sourceOf(remoteAddress: string, trustedProxies: IpRanges): string {
  const address = normalizedIp(remoteAddress);
  return trustedProxies.has(address) ? address : clientNetworkOf(address);
}
