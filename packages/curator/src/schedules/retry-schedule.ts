import type { Clock } from '@azimuth/common';

const ENTRIES_MAX = 100_000;

/** Tracks when to retry work, by id. When full, it evicts the oldest entry, which retries early. */
export class RetrySchedule {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #dueMs = new Map<string, number>();

  constructor(clock: Clock, delayMs: number) {
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  isDue(id: string): boolean {
    return (this.#dueMs.get(id) ?? Number.NEGATIVE_INFINITY) <= this.#clock.monotonicMs();
  }

  /** True if `postpone` has scheduled a retry for `id`, whether or not it is due yet. */
  isPostponed(id: string): boolean {
    return this.#dueMs.has(id);
  }

  postpone(id: string): void {
    this.#dueMs.delete(id);
    const [oldest = id] = this.#dueMs.keys();
    if (this.#dueMs.size >= ENTRIES_MAX) this.#dueMs.delete(oldest);
    this.#dueMs.set(id, this.#clock.monotonicMs() + this.#delayMs);
  }

  forget(id: string): void {
    this.#dueMs.delete(id);
  }
}
