import type { Clock } from '../clock';

const SLICE_MS = 4;
/** The pause after a slice, as a multiple of its length. */
const TRANQUILITY = 2;

/**
 * Cuts a computation whose cost a tenant decides, such as 1,000 rules for 1,000 versions, into
 * slices of a few milliseconds. It pauses between them, because requests and Raft share the thread.
 */
export class TimeSlicer {
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;
  #spentMs = 0;
  #pause: Promise<void> | null = null;

  constructor(clock: Clock, signal?: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Runs one short step. Callers that run side by side share the slices. */
  async run<T>(step: () => T): Promise<T> {
    while (this.#spentMs >= SLICE_MS) await (this.#pause ??= this.#rest());
    const startMs = this.#clock.monotonicMs();
    const result = step();
    this.#spentMs += this.#clock.monotonicMs() - startMs;
    return result;
  }

  /** Takes all items of an iterator that computes each one when it is asked for it. */
  async collect<T>(items: Iterator<T>): Promise<T[]> {
    const all: T[] = [];
    for (;;) {
      const next = await this.run(() => items.next());
      if (next.done === true) return all;
      all.push(next.value);
    }
  }

  async #rest(): Promise<void> {
    await this.#clock.sleep(TRANQUILITY * Math.min(this.#spentMs, 100 * SLICE_MS), this.#signal);
    [this.#spentMs, this.#pause] = [0, null];
  }
}
