import { ThreadLoad } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

const SAMPLE_MS = 200;
/** How long after requests from two different accounts the gateway still counts as shared. */
const ACTIVE_MS = 60_000;

/** Detects when accounts compete for a CPU-bound gateway. Only then are requests queued. */
export class Congestion {
  readonly load: ThreadLoad;
  readonly #clock: Clock;
  #lastSender: string | null = null;
  #changedMs = -Infinity;

  /** @param idleMs returns the thread's cumulative idle time; see {@link ThreadLoad} */
  constructor(clock: Clock, idleMs?: () => number) {
    this.load = new ThreadLoad(clock, SAMPLE_MS, idleMs);
    this.#clock = clock;
  }

  /** Records a request. True if it must queue, because several accounts share a busy thread. */
  meets(sender: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (sender !== (this.#lastSender ?? sender)) this.#changedMs = nowMs;
    this.#lastSender = sender;
    return this.isContended(nowMs);
  }

  /** True when the thread is busy, and recent requests came from more than one account. */
  isContended(nowMs = this.#clock.monotonicMs()): boolean {
    return this.load.isBusy(nowMs) && nowMs - this.#changedMs < ACTIVE_MS;
  }
}
