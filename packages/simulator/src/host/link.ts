import type { Random } from '@azimuth/common';

/** A one-way latency: `delayMs` plus a uniform share of `jitterMs`. */
export interface Latency {
  readonly delayMs: number;
  readonly jitterMs: number;
}

export interface Power {
  hasPower: boolean;
  powerLossCount: number;
}

const LOOPBACK: Latency = { delayMs: 0.02, jitterMs: 0.02 };
const LAN: Latency = { delayMs: 0.2, jitterMs: 0.3 };

/** One direction between two machines. Its faults may overlap, and end in any order. */
export class Link {
  readonly from: Power;
  readonly to: Power;
  readonly partitions = new Set<object>();
  readonly latencies = new Set<Latency>();
  readonly #random: Random;

  constructor(from: Power, to: Power, random: Random) {
    this.from = from;
    this.to = to;
    this.#random = random;
    this.latencies.add(from === to ? LOOPBACK : LAN);
  }

  get isUp(): boolean {
    return this.partitions.size === 0 && this.from.hasPower && this.to.hasPower;
  }

  get isImpaired(): boolean {
    return !this.isUp || this.latencies.size > 1;
  }

  nextDelayMs(): number {
    let sumMs = 0;
    for (const { delayMs, jitterMs } of this.latencies) {
      sumMs += delayMs + jitterMs * this.#random.next();
    }
    return sumMs;
  }
}
