import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

import { clientNetworkOf, normalizedIp, Tally } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { IpRanges } from '@azimuth/iam';

import { BodyBuffers } from './body-buffers';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /**
   * Most connections from one address, or from one IPv6 network of 64 bits, which is what one
   * customer gets.
   */
  readonly connectionsPerAddressMax: number;
  /** Proxies, each with many clients. Their connections count only towards `connectionsMax`. */
  readonly trustedProxies: IpRanges;
  readonly logger: Logger;
}

/** The fields of a socket that identify its client. An `HttpConnection` has them too. */
export type Peer = Pick<Socket, 'remoteAddress' | 'remotePort' | 'localPort'>;

/** An accepted connection. */
export interface OpenConnection {
  readonly socket: Socket;
  readonly peer: string;
  /** The address or network that the connection counts for. */
  readonly source: string;
  /** Answers that have begun and are not sent yet, in the order of their requests. */
  readonly answers: Set<ServerResponse>;
  /** The client sent something that is not a request. The connection serves nothing more. */
  isRefused: boolean;
}

/**
 * The open connections of a gateway, within limits. A connection above the limit replaces one of
 * the address that has the most: the one that has waited longest for a request. So idle connections
 * and slowly arriving heads keep nobody out, and a flood displaces only itself. A busy connection
 * gives way only to an address with less than half as many. Else the new one is closed without an
 * answer.
 */
export class OpenConnections {
  readonly bodyBuffers = new BodyBuffers();
  readonly #limits: ConnectionLimits;
  readonly #byPeer = new Map<string, OpenConnection>();
  readonly #bySocket = new WeakMap<Peer, OpenConnection>();
  readonly #countBySource = new Tally();
  /** Connections that owe no answer. The one that has waited longest is first. */
  readonly #idle = new Set<OpenConnection>();

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  /** Counts the connection until it closes. Returns false when there are too many. */
  admit(socket: Socket): boolean {
    const source = sourceOf(socket.remoteAddress ?? '', this.#limits.trustedProxies);
    if (!this.#makeRoom(source)) return false;
    const peer = peerOf(socket);
    const open: OpenConnection = { socket, peer, source, answers: new Set(), isRefused: false };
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

  /** Closes the connections that owe no answer. */
  closeIdle(): void {
    for (const { socket } of this.#idle) socket.destroy();
  }

  beginAnswer(connection: OpenConnection, answer: ServerResponse): void {
    connection.answers.add(answer);
    this.#idle.delete(connection);
  }

  endAnswer(connection: OpenConnection, answer: ServerResponse): void {
    connection.answers.delete(answer);
    if (connection.answers.size === 0 && this.#isOpen(connection)) this.#idle.add(connection);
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

  #makeRoom(source: string): boolean {
    const { connectionsMax, connectionsPerAddressMax, logger } = this.#limits;
    const ofSource = this.#countBySource.of(source);
    const isSourceFull =
      ofSource >= connectionsPerAddressMax && !this.#limits.trustedProxies.has(source);
    if (!isSourceFull && this.#byPeer.size < connectionsMax) return true;
    const replaced = isSourceFull ? firstOf(this.#idle, source) : this.#replacedFor(ofSource);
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

  /** Chooses the connection that gives way to an address with `ownCount` connections. */
  #replacedFor(ownCount: number): OpenConnection | undefined {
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

/** Returns the address of a proxy or of IPv4, or the IPv6 network of 64 bits of one customer. */
function sourceOf(remoteAddress: string, trustedProxies: IpRanges): string {
  const address = normalizedIp(remoteAddress);
  return trustedProxies.has(address) ? address : clientNetworkOf(address);
}
