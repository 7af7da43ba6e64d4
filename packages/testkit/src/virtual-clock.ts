import { sleepOn } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

interface ScheduledEvent {
  readonly atMs: number;
  readonly run: () => void;
  isCancelled: boolean;
}

/**
 * A clock that advances only in {@link VirtualClock.runUntil}, from event to event. Events with the
 * same time run in the order in which they were scheduled, so a run depends only on its inputs.
 */
export class VirtualClock implements Clock {
  /** Sorted, with the next event at the end. */
  readonly #events: ScheduledEvent[] = [];
  #nowMs = 0;
  #executed = 0;

  get executed(): number {
    return this.#executed;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, callback: () => void): () => void {
    const event = { atMs: this.#nowMs + Math.max(0, delayMs), run: callback, isCancelled: false };
    this.#events.splice(this.#countAfter(event.atMs), 0, event);
    return () => {
      event.isCancelled = true;
    };
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal);
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  idleMs(): number {
    return this.#nowMs;
  }

  /**
   * Runs every event up to `untilMs`. After each event, waits for all promise callbacks that it
   * caused, then calls `afterEach`. An error in either ends the run.
   */
  async runUntil(untilMs: number, afterEach: () => void = () => undefined): Promise<void> {
    await drainMicrotasks();
    for (;;) {
      const next = this.#events.at(-1);
      if (next === undefined || next.atMs > untilMs) break;
      this.#events.pop();
      if (next.isCancelled) continue;
      this.#nowMs = next.atMs;
      this.#executed += 1;
      next.run();
      await drainMicrotasks();
      afterEach();
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  /** The number of events that are later than `atMs`, by binary search. */
  #countAfter(atMs: number): number {
    let [low, high] = [0, this.#events.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#events[middle] as ScheduledEvent).atMs > atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Waits for the next event loop turn, by which all promise callbacks of simulated code have run.
 */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
