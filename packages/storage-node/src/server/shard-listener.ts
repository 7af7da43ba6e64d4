import type { Server, Socket } from 'node:net';

import {
  BEAT_MS,
  PreAuthConnections,
  preAuthLimit,
  PreAuthQueue,
  untilBeatMs,
} from '@azimuth/common';
import type { BulkMode, InPlaceReader, Listen, NetworkContext, Process } from '@azimuth/common';
import type { TlsMaterial } from '@azimuth/rpc';

import { createShardTlsServer } from '../adapters/shard-tls-server';
import { readInPlace } from './in-place-socket';
import type { OpenedSocket } from './in-place-socket';
import { RequestConnection } from './request-connection';
import type { RequestConnectionOptions, ShardExchange } from './request-connection';

export interface ShardListenerOptions extends NetworkContext {
  readonly mode: BulkMode;
  /** The node's TLS identity. Used only in mode `secure`. */
  readonly tls: TlsMaterial;
  readonly host: string;
  /** The TCP port to listen on; 0 selects a free one. */
  readonly port: number;
  /** Binds the server to its port. Default: `network.listen`. */
  readonly listen?: Listen;
  readonly process: Process;
  readonly onExchange: (exchange: ShardExchange) => void;
}

/** Connection limit. High, as each shard being uploaded needs a connection. Each costs 16 KiB. */
const CONNECTIONS_MAX = 32_768;
/** Longest time that a connection may stay unauthenticated, even if it keeps sending bytes. */
const PRE_AUTH_TIMEOUT_MS = 3_600_000;

/** Accepts connections of the shard protocol and closes those that make no progress. */
export class ShardListener {
  port = 0;
  readonly #options: ShardListenerOptions;
  readonly #server: Server;
  readonly #connections = new Set<RequestConnection>();
  /** All accepted sockets, including those in a TLS handshake. */
  readonly #accepted = new Set<Socket>();
  readonly #unauthenticated: PreAuthQueue;
  #cancelSweep: () => void = () => undefined;
  #sweepDueMs = 0;

  private constructor(options: ShardListenerOptions) {
    this.#options = options;
    this.#unauthenticated = new PreAuthQueue({
      clientsMax: preAuthLimit('shards', options.process.descriptorLimit()),
      timeoutMs: PRE_AUTH_TIMEOUT_MS,
      clock: options.clock,
    });
    this.#server = options.mode === 'secure' ? this.#secureServer() : this.#plainServer();
    this.#server.on('connection', (socket) => {
      // An `error` event without a listener would crash the process.
      socket.on('error', () => socket.destroy());
      this.#accepted.add(socket);
      socket.once('close', () => this.#accepted.delete(socket));
    });
  }

  static async start(options: ShardListenerOptions): Promise<ShardListener> {
    const listener = new ShardListener(options);
    listener.port = await (options.listen ?? options.network.listen)(listener.#server, options);
    listener.#scheduleSweep();
    return listener;
  }

  /** Closes every connection. After that, no socket writes into an upload's buffers. */
  close(): Promise<void> {
    this.#cancelSweep();
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      for (const connection of [...this.#connections]) connection.destroy();
      for (const socket of [...this.#accepted]) socket.destroy();
    });
  }

  #plainServer(): Server {
    const { network } = this.#options;
    return network.createServer({ pauseOnConnect: true }).on('connection', (accepted) => {
      // The process that handed us the connection has already read its first bytes.
      const firstBytes =
        accepted.readableLength > 0
          ? (accepted.read(accepted.readableLength) as Buffer)
          : undefined;
      this.#open(accepted, { identity: null, firstBytes }, (reader) =>
        readInPlace(network, accepted, reader),
      );
    });
  }

  #secureServer(): Server {
    const { tls, clock } = this.#options;
    const handshakes = new PreAuthConnections(
      preAuthLimit('shards', this.#options.process.descriptorLimit()),
      clock,
    );
    const server = createShardTlsServer(tls, (socket, identity) => {
      handshakes.release(socket);
      this.#open(socket, { identity }, () => ({ socket, isInPlace: false }));
    });
    server.on('connection', (socket: Socket) => handshakes.add(socket));
    return server;
  }

  #open(
    accepted: Socket,
    peer: Pick<RequestConnectionOptions, 'identity' | 'firstBytes'>,
    open: (reader: InPlaceReader) => OpenedSocket,
  ): void {
    if (this.#connections.size >= CONNECTIONS_MAX) {
      accepted.destroy();
      return;
    }
    const leave = this.#unauthenticated.enter(() => connection.destroy(), accepted.remoteAddress);
    const connection: RequestConnection = new RequestConnection(open, {
      ...peer,
      nowMs: () => this.#options.clock.monotonicMs(),
      onExchange: this.#options.onExchange,
      onTrusted: leave,
      onClosed: () => {
        leave();
        this.#connections.delete(connection);
      },
    });
    this.#connections.add(connection);
  }

  #scheduleSweep(): void {
    const { clock } = this.#options;
    const delayMs = untilBeatMs(clock);
    this.#sweepDueMs = clock.monotonicMs() + delayMs;
    this.#cancelSweep = clock.schedule(delayMs, () => {
      this.#sweep(clock.monotonicMs());
      this.#scheduleSweep();
    });
  }

  #sweep(nowMs: number): void {
    // If this process itself was blocked, extend all deadlines: the peers did not cause the delay.
    const lateMs = nowMs - this.#sweepDueMs;
    const graceMs = lateMs > BEAT_MS ? lateMs : 0;
    for (const connection of [...this.#connections]) {
      connection.deadlineMs += graceMs;
      if (nowMs > connection.deadlineMs) connection.expire(nowMs);
    }
  }
}
