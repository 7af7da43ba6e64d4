import type { Clock } from '../clock';

const PAUSE_MAX_MS = 5_000;

/**
 * Limits background work: after work of x ms, pauses for tranquility · x ms. This leaves a fixed
 * share of disks and network to clients. 0 means no pause.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #tranquility: number;

  constructor(clock: Clock, tranquility: number) {
    this.#clock = clock;
    this.#tranquility = tranquility;
  }

  async run<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const startMs = this.#clock.monotonicMs();
    const result = await work();
    const restMs = this.#tranquility * (this.#clock.monotonicMs() - startMs);
    if (restMs > 0) await this.#clock.sleep(Math.min(restMs, PAUSE_MAX_MS), signal);
    return result;
  }
}
