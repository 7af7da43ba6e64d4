import type { Clock } from '@azimuth/common';

/** Work waits for the next round of the event loop once this one has taken so long. */
const ROUND_MS_MAX = 20;
/** Ordinary requests stay far below this, and a garbage collection seldom exceeds it. */
const LONG_SLICE_MS_MIN = 5;
const PAUSE_MS_MAX = 1_000;

/**
 * Shares the thread by time, for work whose cost a sender chooses: large documents, slow policies,
 * bodies in tiny pieces. A write needs a dozen rounds of the event loop, and Raft shares the
 * thread. Limits on the number of requests protect neither from rounds that take seconds.
 *
 * A slice is what the caller runs after it was resumed, until it waits for I/O.
 *
 * T1 No slice begins in a round that is long already.
 * T2 After a long slice, its sender pauses for as long. So it gets half of the thread at most, and
 *    the rounds in between are short.
 */
export class TimeSlices {
  readonly #clock: Clock;
  readonly #pauses = new Map<string, Promise<void>>();
  #roundStartMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** For work that is mostly short: returns undefined when it may run at once. */
  pass(sender: string): Promise<void> | undefined {
    return this.#mustWait(sender) ? this.take(sender) : undefined;
  }

  /** Resolves when the next slice of the sender begins. */
  async take(sender: string): Promise<void> {
    do await this.#pauses.get(sender);
    while (!(await this.#tryToBegin(sender)));
  }

  #tryToBegin(sender: string): Promise<boolean> {
    return new Promise((resolve) => {
      let startMs: number | null = null;
      // Node runs all continuations of a promise between two immediates, and nothing else.
      setImmediate(() => {
        if (!this.#mustWait(sender)) startMs = this.#clock.monotonicMs();
        resolve(startMs !== null);
      });
      setImmediate(() => {
        if (startMs !== null) this.#charge(sender, this.#clock.monotonicMs() - startMs);
      });
    });
  }

  #charge(sender: string, sliceMs: number): void {
    if (sliceMs < LONG_SLICE_MS_MIN) return;
    const pause = this.#clock.sleep(Math.min(sliceMs, PAUSE_MS_MAX));
    this.#pauses.set(
      sender,
      pause.then(() => void this.#pauses.delete(sender)),
    );
  }

  #mustWait(sender: string): boolean {
    if (this.#pauses.has(sender)) return true;
    const nowMs = this.#clock.monotonicMs();
    if (this.#roundStartMs !== null) return nowMs - this.#roundStartMs >= ROUND_MS_MAX;
    this.#roundStartMs = nowMs;
    setImmediate(() => {
      this.#roundStartMs = null;
    });
    return false;
  }
}
