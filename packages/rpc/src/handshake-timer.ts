import type { Clock } from '@azimuth/common';

import { CONNECT_TIMEOUT_MS } from './limits';

const TIMEOUT_MS_MAX = 16_000;

/**
 * Limits the TLS handshakes of one client with one peer. Each one that times out doubles the limit.
 *
 * After a power cut, all processes call the same few metadata nodes. With a fixed limit, such a
 * node works through a queue of handshakes that their clients have given up, while they add new
 * ones, and it never completes one (congestion collapse; RFC 6298, section 5.5, has the same cure).
 */
export class HandshakeTimer {
  readonly #clock: Clock;
  #timeoutMs = CONNECT_TIMEOUT_MS;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The limit of the next handshake. */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Calls `abort` unless the returned function reports the end of the handshake in time. */
  start(abort: () => void): (isComplete: boolean) => void {
    const cancel = this.#clock.schedule(this.#timeoutMs, () => {
      this.#timeoutMs = Math.min(2 * this.#timeoutMs, TIMEOUT_MS_MAX);
      abort();
    });
    return (isComplete) => {
      cancel();
      if (isComplete) this.#timeoutMs = CONNECT_TIMEOUT_MS;
    };
  }
}
