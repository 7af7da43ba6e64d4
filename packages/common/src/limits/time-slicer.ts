import type { Clock } from '../clock';
import { getOrAdd } from '../collections';

const SLICE_MS = 4;
/** The pause after a slice, as a multiple of its length. */
const TRANQUILITY = 2;

interface Slice {
  spentMs: number;
  pause: Promise<void> | null;
}

/** By account. Only an operator makes accounts. */
const slices = new WeakMap<Clock, Map<string, Slice>>();

/**
 * Cuts a computation whose cost a tenant decides, such as 1,000 rules for 1,000 versions, into
 * slices of a few milliseconds. It pauses between them, because requests and Raft share the thread.
 */
export class TimeSlicer {
  readonly #clock: Clock;
  readonly #slice: Slice;
  readonly #signal: AbortSignal | undefined;

  /** @param account all its slicers share the slices, so more jobs get it no more time */
  constructor(clock: Clock, account: string, signal?: AbortSignal) {
    const ofProcess = getOrAdd(slices, clock, () => new Map());
    this.#clock = clock;
    this.#slice = getOrAdd(ofProcess, account, () => ({ spentMs: 0, pause: null }));
    this.#signal = signal;
  }

  /** Runs one short step. @throws the reason of the signal */
  async run<T>(step: () => T): Promise<T> {
    const slice = this.#slice;
    while (slice.spentMs >= SLICE_MS) {
      await (slice.pause ??= this.#rest());
      this.#signal?.throwIfAborted();
    }
    const startMs = this.#clock.monotonicMs();
    const result = step();
    slice.spentMs += this.#clock.monotonicMs() - startMs;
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
    const slice = this.#slice;
    await this.#clock.sleep(TRANQUILITY * Math.min(slice.spentMs, 100 * SLICE_MS));
    [slice.spentMs, slice.pause] = [0, null];
  }
}
