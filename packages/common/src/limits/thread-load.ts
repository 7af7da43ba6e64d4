import type { Clock } from '../clock';

const BUSY_UTILIZATION_MIN = 0.9;

/** Measures how much of its time this thread works. It has no timer: only a question takes a sample. */
export class ThreadLoad {
  readonly #clock: Clock;
  readonly #sampleMs: number;
  readonly #idleMs: () => number;
  #sample: { readonly atMs: number; readonly idleMs: number; readonly isBusy: boolean };

  /**
   * @param sampleMs the shortest time that an answer describes
   * @param idleMs how long the event loop has waited for events since its start
   */
  constructor(clock: Clock, sampleMs: number, idleMs = (): number => clock.idleMs()) {
    this.#clock = clock;
    this.#sampleMs = sampleMs;
    this.#idleMs = idleMs;
    this.#sample = { atMs: clock.monotonicMs(), idleMs: idleMs(), isBusy: false };
  }

  /** True when the thread had almost no time to spare of late. */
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
