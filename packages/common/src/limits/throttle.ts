import type { Clock } from '../clock';

const PAUSE_MAX_MS = 5_000;

/** Slows background work: after each task, sleeps `tranquility` times as long as the task took. */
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
