import type { Clock } from '@azimuth/common';

import { CONNECT_TIMEOUT_MS } from './limits';

const TIMEOUT_MS_MAX = 16_000;

/**
 * The TLS handshake timeout of one client with one peer. It doubles each time it expires.
 *
 * After a power cut, all processes call the same few metadata nodes. With a fixed timeout, such a
 * node works through a queue of abandoned handshakes while their clients add new ones, and never
 * completes one (congestion collapse; RFC 6298, section 5.5, has the same cure).
 */
export class HandshakeTimer {
  readonly #clock: Clock;
  #timeoutMs = CONNECT_TIMEOUT_MS;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Calls `abort` on timeout. Returns a function to call when the handshake succeeds or fails. */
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
