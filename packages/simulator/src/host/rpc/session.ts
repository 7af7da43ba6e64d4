import type { Clock } from '@azimuth/common';
import { KEEPALIVE_TIMEOUT_MS } from '@azimuth/rpc';

import type { Connection } from '../connection';
import type { Frame } from './frame';
import type { Stream } from './stream';

interface SessionOptions {
  readonly pingIntervalMs: number;
  /** Whether to ping an idle connection. Servers do; clients ping only during calls. */
  readonly pingsWithoutCalls: boolean;
  readonly onDestroyed: (reason: string) => void;
}

/**
 * Either end of a simulated RPC connection. Keepalive pings follow the grpc-js schedule, but to
 * speed up the simulation, they are sent only while an injected fault could delay them.
 */
export class Session {
  readonly #connection: Connection<Frame>;
  readonly #options: SessionOptions;
  readonly #clock: Clock;
  readonly #streams = new Map<number, Stream>();
  /** A ping is due at each multiple of the interval after this time. */
  #pingedMs: number;
  /** Cancels the wait for the next ping, or for its response. */
  #cancelTimer: (() => void) | null = null;
  #state: 'open' | 'draining' | 'destroyed' = 'open';

  constructor(connection: Connection<Frame>, options: SessionOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#clock = connection.process.clock;
    this.#pingedMs = this.#clock.monotonicMs();
    this.keepAlive();
  }

  send(frame: Frame): void {
    this.#connection.send(frame);
  }

  add(id: number, stream: Stream): void {
    const elapsedMs = this.#clock.monotonicMs() - this.#pingedMs;
    const isPingOverdue = !this.#mayPing() && elapsedMs >= this.#options.pingIntervalMs;
    this.#streams.set(id, stream);
    if (isPingOverdue && this.#cancelTimer === null) this.#ping();
    else this.keepAlive();
  }

  remove(id: number): void {
    this.#streams.delete(id);
    if (this.#state === 'draining') this.drain();
  }

  receive(frame: Frame): void {
    if (frame.kind === 'ping') {
      this.send({ kind: 'pong' });
    } else if (frame.kind === 'pong') {
      this.#cancelTimer?.();
      this.#cancelTimer = null;
      this.#pingedMs = this.#clock.monotonicMs();
      this.keepAlive();
    } else if ('id' in frame && frame.kind !== 'start') {
      this.#streams.get(frame.id)?.receive(frame);
    }
  }

  /** Schedules a ping, but only while a fault affects the connection. Call it when one begins. */
  keepAlive(): void {
    if (this.#cancelTimer !== null || !this.#mayPing() || !this.#connection.isImpaired) return;
    const { pingIntervalMs } = this.#options;
    const elapsedMs = (this.#clock.monotonicMs() - this.#pingedMs) % pingIntervalMs;
    this.#cancelTimer = this.#clock.schedule(pingIntervalMs - elapsedMs, () => {
      this.#cancelTimer = null;
      if (this.#mayPing()) this.#ping();
    });
  }

  /** Closes the connection once its calls have ended. */
  drain(): void {
    if (this.#streams.size === 0) this.destroy('the connection is closed');
    else if (this.#state === 'open') this.#state = 'draining';
  }

  /** Closes the connection, and fails its calls with UNAVAILABLE. */
  destroy(reason: string): void {
    if (this.#state === 'destroyed') return;
    this.#state = 'destroyed';
    this.#cancelTimer?.();
    this.#connection.close();
    for (const stream of this.#streams.values()) stream.disconnect(reason);
    this.#options.onDestroyed(reason);
  }

  #mayPing(): boolean {
    return this.#options.pingsWithoutCalls || this.#streams.size > 0;
  }

  #ping(): void {
    this.#pingedMs = this.#clock.monotonicMs();
    if (!this.#connection.isImpaired) return;
    this.send({ kind: 'ping' });
    this.#cancelTimer = this.#clock.schedule(KEEPALIVE_TIMEOUT_MS, () => {
      this.destroy('keepalive timed out');
    });
  }
}
