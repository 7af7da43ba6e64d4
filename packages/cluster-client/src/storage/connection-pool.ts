import { offAbort, onAbort, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { QueueProgress } from '../queue-progress';
import { ShardConnection, unavailable } from './shard-connection';
import type { SocketFactory } from './shard-connection';

export interface ConnectionPoolOptions {
  readonly open: SocketFactory;
  readonly clock: Clock;
  /** Maximum open connections. Each carries one request at a time, so further requests wait. */
  readonly connectionsMax: number;
}

interface Waiter {
  readonly resolve: (connection: ShardConnection) => void;
  readonly reject: (error: StoreError) => void;
  readonly deadlineMs: number;
}

const CONNECT_TIMEOUT_MS = 1_000;
const WAITERS_MAX = 1_024;
/** How long a caller waits for one of `connectionsMax` connections. */
const WAIT_TIMEOUT_MS = 5_000;
/** Assumed maximum of bytes that are written to a socket, but not yet read by the peer. */
const BUFFERED_BYTES_MAX = 4 * 1024 * 1024;
/** Lowest write rate assumed for a disk: 40 MB/s, as for a hard disk with many streams. */
const DISK_BYTES_PER_MS_MIN = 40_000;

/** A pool of keep-alive connections to one storage process. */
export class ConnectionPool {
  readonly #options: ConnectionPoolOptions;
  readonly #idle: ShardConnection[] = [];
  /** Every open connection, with the time it was opened. */
  readonly #open = new Map<ShardConnection, number>();
  readonly #waiters: Waiter[] = [];
  readonly #progress = new QueueProgress();
  #usedMs: number;
  #isClosed = false;

  constructor(options: ConnectionPoolOptions) {
    this.#options = options;
    this.#usedMs = options.clock.monotonicMs();
  }

  /** When a connection was last requested; Infinity while any is open, even an idle one. */
  unusedSinceMs(): number {
    return this.#open.size > 0 ? Number.POSITIVE_INFINITY : this.#usedMs;
  }

  /** True while any connection has a request in flight. */
  get isBusy(): boolean {
    return this.#open.size > this.#idle.length;
  }

  /**
   * The most recently used idle connection, or a new one.
   *
   * @throws StoreError OVERLOADED, UNAVAILABLE; CANCELLED when `signal` aborts during a wait
   */
  acquire(
    isFreshRequired = false,
    signal?: AbortSignal,
  ): ShardConnection | Promise<ShardConnection> {
    if (this.#isClosed) throw unavailable('the client is closed');
    const nowMs = this.#options.clock.monotonicMs();
    this.#usedMs = nowMs;
    while (!isFreshRequired) {
      const connection = this.#idle.pop();
      if (connection === undefined) break;
      if (connection.isReusable(nowMs)) return connection;
      connection.destroy(unavailable('the connection was idle for too long'));
    }
    if (this.#open.size < this.#options.connectionsMax) return this.#connect(nowMs);
    if (this.#waiters.length >= WAITERS_MAX) {
      throw new StoreError('OVERLOADED', { waitersMax: WAITERS_MAX });
    }
    return this.#wait(nowMs + WAIT_TIMEOUT_MS, signal);
  }

  /** Gives a connection back after its exchange. A broken connection has already left the pool. */
  release(connection: ShardConnection): void {
    if (!this.#open.has(connection)) return;
    const nowMs = this.#options.clock.monotonicMs();
    connection.deadlineMs = Number.POSITIVE_INFINITY;
    connection.idleSinceMs = nowMs;
    connection.sentBytes = 0;
    this.#progress.noteCompletion(nowMs);
    if (this.#isClosed || !connection.isReusable(nowMs)) {
      connection.destroy(unavailable('the connection cannot be reused'));
      return;
    }
    const waiter = this.#waiters.shift();
    if (waiter === undefined) this.#idle.push(connection);
    else waiter.resolve(connection);
  }

  /** Ends connections whose peer made no progress, and rejects callers that waited too long. */
  sweep(nowMs: number): void {
    const queueingMs = this.#queueingMs();
    for (const [connection, openedMs] of this.#open) {
      const connectDeadlineMs = openedMs + CONNECT_TIMEOUT_MS;
      if (!connection.isConnected && nowMs > connectDeadlineMs) {
        connection.destroy(new StoreError('TIMEOUT', { phase: 'connect' }));
      } else if (nowMs > this.#progress.extend(connection.deadlineMs + queueingMs)) {
        connection.destroy(new StoreError('TIMEOUT', { phase: 'exchange' }));
      }
    }
    while (this.#waiters[0] !== undefined && this.#waiters[0].deadlineMs < nowMs) {
      this.#waiters.shift()?.reject(new StoreError('OVERLOADED', { phase: 'connection' }));
    }
    const oldest = this.#idle[0];
    if (oldest !== undefined && !oldest.isReusable(nowMs)) {
      this.#idle.shift();
      oldest.destroy(unavailable('the connection was idle for too long'));
    }
  }

  /** Extends every deadline after this process was paused, which is not the peers' fault. */
  postpone(byMs: number): void {
    for (const [connection, openedMs] of this.#open) {
      connection.deadlineMs += byMs;
      this.#open.set(connection, openedMs + byMs);
    }
  }

  close(): void {
    this.#isClosed = true;
    const error = unavailable('the client is closed');
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
    for (const connection of [...this.#open.keys()]) connection.destroy(error);
  }

  /** Estimates how long our own writes queue at the disk, so that timeouts can allow for it. */
  #queueingMs(): number {
    let queuedBytes = 0;
    for (const { deadlineMs, sentBytes } of this.#open.keys())
      if (deadlineMs < Infinity) queuedBytes += Math.min(sentBytes, BUFFERED_BYTES_MAX);
    return queuedBytes / DISK_BYTES_PER_MS_MIN;
  }

  #wait(deadlineMs: number, signal: AbortSignal | undefined): Promise<ShardConnection> {
    let waiter: Waiter;
    const served = new Promise<ShardConnection>((resolve, reject) => {
      waiter = { resolve, reject, deadlineMs };
      this.#waiters.push(waiter);
    });
    const cancel = (): void => {
      const index = this.#waiters.indexOf(waiter);
      if (index !== -1) this.#waiters.splice(index, 1);
      waiter.reject(new StoreError('CANCELLED'));
    };
    onAbort(signal, cancel);
    return served.finally(() => offAbort(signal, cancel));
  }

  #connect(nowMs: number): ShardConnection {
    const connection: ShardConnection = new ShardConnection(this.#options.open, () => {
      this.#open.delete(connection);
      const index = this.#idle.indexOf(connection);
      if (index !== -1) this.#idle.splice(index, 1);
      this.#serveWaiter();
    });
    connection.idleSinceMs = nowMs;
    this.#open.set(connection, nowMs);
    return connection;
  }

  #serveWaiter(): void {
    if (this.#isClosed || this.#open.size >= this.#options.connectionsMax) return;
    const waiter = this.#waiters.shift();
    waiter?.resolve(this.#connect(this.#options.clock.monotonicMs()));
  }
}
