import type { Clock } from '@azimuth/common';

/** Work waits for the next round of the event loop once this one has taken so long. */
const ROUND_MS_MAX = 20;
/** Ordinary requests stay far below this, and a garbage collection seldom exceeds it. */
const LONG_SLICE_MS_MIN = 5;
const PAUSE_MS_MAX = 1_000;
/** So a round costs the same however many callers wait. */
const SLICES_PER_ROUND_MAX = 256;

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
 * T3 Senders that wait take turns, whatever the length of their queues.
 */
export class TimeSlices {
  readonly #clock: Clock;
  /** The sender whose last slice is longest ago comes first. No queue is empty. */
  readonly #queues = new Map<string, Set<() => void>>();
  readonly #paused = new Set<string>();
  #waitingCount = 0;
  #scheduledCount = 0;
  #roundStartMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** For work that is mostly short: returns undefined when it may run at once. */
  pass(sender: string): Promise<void> | undefined {
    return this.#paused.has(sender) || this.#isRoundLong() ? this.take(sender) : undefined;
  }

  /** Resolves when the next slice of the sender begins. */
  take(sender: string): Promise<void> {
    return new Promise((resolve) => {
      this.#queues.set(sender, (this.#queues.get(sender) ?? new Set()).add(resolve));
      this.#waitingCount += 1;
      this.#schedule();
    });
  }

  #schedule(): void {
    while (this.#scheduledCount < Math.min(this.#waitingCount, SLICES_PER_ROUND_MAX)) {
      this.#scheduledCount += 1;
      let [sender, startMs]: [string | null, number] = [null, 0];
      // Node runs all continuations of a promise between two immediates, and nothing else.
      this.#clock.defer(() => {
        this.#scheduledCount -= 1;
        [sender, startMs] = [this.#beginNext(), this.#clock.monotonicMs()];
      });
      this.#clock.defer(() => {
        if (sender !== null) this.#charge(sender, this.#clock.monotonicMs() - startMs);
      });
    }
  }

  /** Returns the sender whose slice begins. After null, the end of a round or a pause tries again. */
  #beginNext(): string | null {
    for (const [sender, queue] of this.#queues) {
      const [begin] = queue;
      if (begin === undefined || this.#paused.has(sender)) continue;
      if (this.#isRoundLong()) return null;
      queue.delete(begin);
      this.#waitingCount -= 1;
      this.#queues.delete(sender);
      if (queue.size > 0) this.#queues.set(sender, queue);
      begin();
      return sender;
    }
    return null;
  }

  #charge(sender: string, sliceMs: number): void {
    if (sliceMs < LONG_SLICE_MS_MIN) return;
    this.#paused.add(sender);
    this.#clock.schedule(Math.min(sliceMs, PAUSE_MS_MAX), () => {
      this.#paused.delete(sender);
      this.#schedule();
    });
  }

  #isRoundLong(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#roundStartMs !== null) return nowMs - this.#roundStartMs >= ROUND_MS_MAX;
    this.#roundStartMs = nowMs;
    this.#clock.defer(() => {
      this.#roundStartMs = null;
      this.#schedule();
    });
    return false;
  }
}
