import type { Random } from '@azimuth/common';

import type { VirtualClock } from './virtual-clock';

export interface NetworkFaults {
  readonly lossRate: number;
  readonly duplicationRate: number;
  readonly latencyMsMin: number;
  /** The maximum latency. If it exceeds the minimum, messages may be reordered. */
  readonly latencyMsMax: number;
}

export const PERFECT_NETWORK: NetworkFaults = {
  lossRate: 0,
  duplicationRate: 0,
  latencyMsMin: 0.2,
  latencyMsMax: 1,
};

/** Delivers callbacks between named nodes, with faults. A link can be cut in one direction. */
export class SimNetwork {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #cut = new Set<string>();
  faults: NetworkFaults;

  constructor(clock: VirtualClock, random: Random, faults: NetworkFaults) {
    this.#clock = clock;
    this.#random = random;
    this.faults = faults;
  }

  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links of `node` in the given directions. */
  isolate(node: string, others: readonly string[], direction: 'both' | 'in' | 'out'): void {
    for (const other of others) {
      if (other === node) continue;
      if (direction !== 'in') this.cut(node, other);
      if (direction !== 'out') this.cut(other, node);
    }
  }

  healAll(): void {
    this.#cut.clear();
  }

  isCut(from: string, to: string): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  /** Runs `deliver` after a delay. With faults, it may run twice or never. */
  send(from: string, to: string, deliver: () => void): void {
    const { lossRate, duplicationRate } = this.faults;
    if (this.#random.next() < lossRate) return;
    const copies = this.#random.next() < duplicationRate ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) {
      this.#clock.schedule(this.latencyMs(), () => {
        if (!this.isCut(from, to)) deliver();
      });
    }
  }

  latencyMs(): number {
    const { latencyMsMin, latencyMsMax } = this.faults;
    return latencyMsMin + this.#random.next() * (latencyMsMax - latencyMsMin);
  }
}
