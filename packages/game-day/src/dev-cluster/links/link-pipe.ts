import type { Socket } from 'node:net';

import type { Clock, Random } from '@azimuth/common';

import type { LinkRule } from './link-rule';

/** Maximum bytes in transit on a link. Above it, the sender must wait. */
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;
/** The retransmission timeout of RFC 6298, with the lower limit of Linux. */
const RETRANSMISSION_MS = 200;
/** Maximum consecutive packet losses before the connection is reset. */
const LOSSES_MAX = 6;

type Packet =
  | { readonly kind: 'bytes'; readonly bytes: Buffer; readonly dueMs: number }
  | { readonly kind: 'end' | 'reset'; readonly dueMs: number };

export interface LinkPipeOptions {
  readonly from: Socket;
  readonly to: Socket;
  readonly rule: () => LinkRule;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * One direction of a TCP connection over a simulated network link. A FIN or RST queues behind the
 * bytes sent before it. While the link is cut, nothing arrives, not even a FIN or RST.
 */
export class LinkPipe {
  readonly #options: LinkPipeOptions;
  readonly #packets: Packet[] = [];
  #inFlightBytes = 0;
  #lastDueMs = 0;
  #cancelTimer: (() => void) | null = null;
  #isBlocked = false;
  #isEnded = false;

  constructor(options: LinkPipeOptions) {
    this.#options = options;
    const { from, to } = options;
    from.on('data', (bytes: Buffer) => this.#take(bytes));
    from.on('end', () => this.#takeEnd('end'));
    from.on('error', () => this.#takeEnd('reset'));
    from.on('close', () => this.#takeEnd('reset'));
    to.on('drain', () => {
      this.#isBlocked = false;
      this.deliver();
    });
    to.on('close', () => this.#cancelTimer?.());
  }

  /** Delivers all data whose delay has passed. Call it also when a cut link is restored. */
  deliver(): void {
    const { clock, to, from, rule } = this.#options;
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    while (this.#packets[0] !== undefined && !this.#isBlocked && !to.destroyed) {
      const [packet] = this.#packets;
      if (rule().isCut) return;
      // Timers use whole milliseconds and may fire slightly early.
      const waitMs = packet.dueMs - clock.monotonicMs();
      if (waitMs > 0.1) {
        this.#cancelTimer = clock.schedule(waitMs, () => this.deliver());
        return;
      }
      this.#packets.shift();
      this.#hand(packet);
    }
    if (this.#inFlightBytes < IN_FLIGHT_BYTES_MAX && from.isPaused()) from.resume();
  }

  #hand(packet: Packet): void {
    const { to } = this.#options;
    if (packet.kind === 'bytes') {
      this.#inFlightBytes -= packet.bytes.length;
      this.#isBlocked = !to.write(packet.bytes);
    } else if (packet.kind === 'end') to.end();
    else to.resetAndDestroy();
  }

  #take(bytes: Buffer): void {
    const dueMs = this.#dueMs(bytes.length);
    if (dueMs === null) {
      this.#takeEnd('reset');
      this.#options.from.resetAndDestroy();
      return;
    }
    this.#inFlightBytes += bytes.length;
    if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) this.#options.from.pause();
    this.#packets.push({ kind: 'bytes', bytes, dueMs });
    if (this.#packets.length === 1) this.deliver();
  }

  /** Queues the connection's end or reset for delivery. Calls after the first are ignored. */
  #takeEnd(kind: 'end' | 'reset'): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const { clock, rule } = this.#options;
    const dueMs = Math.max(this.#lastDueMs, clock.monotonicMs() + rule().delayMs);
    this.#packets.push({ kind, dueMs });
    this.deliver();
  }

  /** Time at which the bytes arrive. Null when too many losses in a row break the connection. */
  #dueMs(sizeBytes: number): number | null {
    const { clock, random, rule } = this.#options;
    const { delayMs, bytesPerSecond, lossRate } = rule();
    const nowMs = clock.monotonicMs();
    if (delayMs === 0 && bytesPerSecond === null && lossRate === 0) {
      return Math.max(this.#lastDueMs, nowMs);
    }
    let losses = 0;
    while (lossRate > 0 && random.next() < lossRate) losses += 1;
    if (losses > LOSSES_MAX) return null;
    const lostMs = RETRANSMISSION_MS * (2 ** losses - 1);
    const sendMs = bytesPerSecond === null ? 0 : (sizeBytes / bytesPerSecond) * 1000;
    this.#lastDueMs = Math.max(nowMs + delayMs, this.#lastDueMs) + sendMs + lostMs;
    return this.#lastDueMs;
  }
}
