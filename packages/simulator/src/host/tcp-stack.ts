import { isIPv4 } from 'node:net';

import { ALL_ADDRESSES } from '@azimuth/common';
import type { HostPort, Random } from '@azimuth/common';

import { Connection, socketError } from './connection';
import type { ConnectionHandler, Route } from './connection';
import type { Link, Power } from './link';
import type { SimulatedProcess } from './scheduler';

export const LOOPBACK = '127.0.0.1';
/** Linux's `ip_local_port_range`. */
const EPHEMERAL_PORTS = { first: 32_768, count: 28_232 };

/** The network state of a machine's kernel. */
export interface NetworkMachine extends Power {
  readonly address: string;
  ephemeralPortCount: number;
  readonly listeners: Map<number, Listener>;
  readonly connections: Set<Connection<unknown>>;
}

interface Listener {
  /** The bound address; null for all addresses of the machine. */
  readonly host: string | null;
  /** Returns the server's end of a new connection. */
  accept(route: Route): Connection<unknown>;
}

interface Topology {
  readonly random: Random;
  machine(address: string): NetworkMachine;
  link(from: string, to: string): Link;
}

/** The sockets of one process. When it exits, its ports close and its connections are reset. */
export class TcpStack {
  readonly process: SimulatedProcess;
  readonly address: string;
  readonly random: Random;
  readonly #topology: Topology;
  readonly #machine: NetworkMachine;

  /** Internal: create a stack with `Fabric.attach`. */
  constructor(topology: Topology, process: SimulatedProcess, address: string) {
    this.process = process;
    this.address = address;
    this.random = topology.random;
    this.#topology = topology;
    this.#machine = topology.machine(address);
    process.onStall = () => {
      for (const connection of this.#machine.connections) connection.reportImpairment();
    };
    process.onExit(() => {
      for (const connection of this.#machine.connections) {
        if (connection.process === process) connection.reset();
      }
    });
  }

  /**
   * Listens until `close`, which leaves the accepted connections open. Port 0 picks a free one.
   *
   * @throws Error with the code EMFILE, EADDRNOTAVAIL or EADDRINUSE
   */
  listen<Message>(
    address: HostPort,
    onConnection: (connection: Connection<Message>) => ConnectionHandler<Message>,
  ): { readonly port: number; readonly close: () => void } {
    const { process } = this;
    const { listeners, connections } = this.#machine;
    const host = [ALL_ADDRESSES, '0.0.0.0'].includes(address.host) ? null : resolve(address.host);
    const port = address.port === 0 ? this.#ephemeralPort() : address.port;
    if (process.isOutOfDescriptors) throw socketError('listen', 'EMFILE');
    if (![null, LOOPBACK, this.address].includes(host))
      throw socketError('listen', 'EADDRNOTAVAIL');
    if (listeners.has(port)) throw socketError('listen', 'EADDRINUSE');
    const isListening = (): boolean => listeners.get(port) === listener;
    const listener: Listener = {
      host,
      accept(route) {
        const connection = new Connection<Message>(process, route, connections);
        // Like libuv, accept and immediately close connections while out of file descriptors.
        connection.accept(() =>
          isListening() && !process.isOutOfDescriptors ? onConnection(connection) : null,
        );
        return connection;
      },
    };
    const close = (): void => {
      if (isListening()) listeners.delete(port);
      forget();
    };
    const forget = process.onExit(close);
    // A simulated process finishes its current callback after it exits, but must not bind then.
    if (process.isAlive) listeners.set(port, listener);
    return { port, close };
  }

  /** Opens a connection, or fails it with EMFILE, ENOTFOUND, ECONNREFUSED or ETIMEDOUT. */
  connect<Message>(address: HostPort, handler: ConnectionHandler<Message>): Connection<Message> {
    const remote = { host: resolve(address.host), port: address.port };
    const isLoopback = remote.host === LOOPBACK;
    const local = { host: isLoopback ? LOOPBACK : this.address, port: this.#ephemeralPort() };
    const target = isLoopback ? this.address : remote.host;
    const outbound = this.#topology.link(this.address, target);
    const inbound = this.#topology.link(target, this.address);
    const route = { local, remote, outbound, inbound };
    const connection = new Connection<Message>(this.process, route, this.#machine.connections);
    connection.dial(handler, () => {
      const listener = this.#topology.machine(target).listeners.get(remote.port);
      if (listener === undefined || (listener.host ?? remote.host) !== remote.host) return null;
      return listener.accept({
        local: remote,
        remote: local,
        outbound: inbound,
        inbound: outbound,
      });
    });
    if (!this.process.isAlive) connection.reset();
    else if (this.process.isOutOfDescriptors) connection.fail('connect', 'EMFILE');
    else if (!isIPv4(target)) connection.fail('getaddrinfo', 'ENOTFOUND');
    return connection;
  }

  #ephemeralPort(): number {
    const machine = this.#machine;
    for (;;) {
      machine.ephemeralPortCount += 1;
      const port = EPHEMERAL_PORTS.first + (machine.ephemeralPortCount % EPHEMERAL_PORTS.count);
      const isConnected =
        machine.ephemeralPortCount > EPHEMERAL_PORTS.count &&
        [...machine.connections].some(({ local }) => local.port === port);
      if (!isConnected && !machine.listeners.has(port)) return port;
    }
  }
}

/** Resolves `localhost`, and returns any other host unchanged. DNS is not simulated. */
function resolve(host: string): string {
  return host === 'localhost' ? LOOPBACK : host;
}
