import type { Clock } from '../clock';

const BUSY_UTILIZATION_MIN = 0.9;

/** Measures this thread's event loop utilization. Samples on demand, without a timer. */
export class ThreadLoad {
  readonly #clock: Clock;
  readonly #sampleMs: number;
  readonly #idleMs: () => number;
  #sample: { readonly atMs: number; readonly idleMs: number; readonly isBusy: boolean };

  /**
   * @param sampleMs the minimum sampling window
   * @param idleMs how long the event loop has waited for events since its start
   */
  constructor(clock: Clock, sampleMs: number, idleMs = (): number => clock.idleMs()) {
    this.#clock = clock;
    this.#sampleMs = sampleMs;
    this.#idleMs = idleMs;
    this.#sample = { atMs: clock.monotonicMs(), idleMs: idleMs(), isBusy: false };
  }

  /** True when the event loop was nearly saturated in the last sampling window. */
  isBusy(nowMs = this.#clock.monotonicMs()): boolean {
    const last = this.#sample;
    if (nowMs - last.atMs >= this.#sampleMs) {
      const idleMs = this.#idleMs();
      const utilization = 1 - (idleMs - last.idleMs) / (nowMs - last.atMs);
      this.#sample = { atMs: nowMs, idleMs, isBusy: utilization >= BUSY_UTILIZATION_MIN };
    }
    return this.#sample.isBusy;
  }
}
