import { ThreadLoad } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

const SAMPLE_MS = 200;
/** How long a sender counts as active after its last request. */
const ACTIVE_MS = 60_000;

/**
 * Tells when senders compete for this thread. Only then are they queued: one sender alone, or
 * senders that wait for disks and the network, need all their requests under way at once.
 */
export class Congestion {
  readonly load: ThreadLoad;
  readonly #clock: Clock;
  #lastSender: string | null = null;
  #changedMs = -Infinity;

  /** @param idleMs see {@link ThreadLoad} */
  constructor(clock: Clock, idleMs?: () => number) {
    this.load = new ThreadLoad(clock, SAMPLE_MS, idleMs);
    this.#clock = clock;
  }

  /** Notes a request. True when it must wait for a CPU permit. */
  meets(sender: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (sender !== (this.#lastSender ?? sender)) this.#changedMs = nowMs;
    this.#lastSender = sender;
    return this.isContended(nowMs);
  }

  /** True when the thread is busy, and more than one sender is active. */
  isContended(nowMs = this.#clock.monotonicMs()): boolean {
    return this.load.isBusy(nowMs) && nowMs - this.#changedMs < ACTIVE_MS;
  }
}
