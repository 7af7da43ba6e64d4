import type { Clock } from '@azimuth/common';

const SAMPLE_MS = 200;
const BUSY_UTILIZATION_MIN = 0.9;
/** How long a sender counts as active after its last request. */
const ACTIVE_MS = 60_000;

/**
 * Tells when senders compete for this thread. Only then do they take turns: one sender alone, or
 * senders that wait for disks and the network, need all their requests under way at once.
 */
export class Congestion {
  readonly #clock: Clock;
  readonly #idleMs: () => number;
  #sample: { readonly atMs: number; readonly idleMs: number; readonly isBusy: boolean };
  #lastSender: string | null = null;
  #changedMs = -Infinity;

  /** @param idleMs how long the event loop has waited for events since its start */
  constructor(clock: Clock, idleMs = (): number => performance.eventLoopUtilization().idle) {
    this.#clock = clock;
    this.#idleMs = idleMs;
    this.#sample = { atMs: clock.monotonicMs(), idleMs: idleMs(), isBusy: false };
  }

  /** Notes a request. True when it must wait for its turn. */
  meets(sender: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (sender !== (this.#lastSender ?? sender)) this.#changedMs = nowMs;
    this.#lastSender = sender;
    return this.isContended(nowMs);
  }

  /** True when the thread is busy, and more than one sender is active. */
  isContended(nowMs = this.#clock.monotonicMs()): boolean {
    return this.isBusy(nowMs) && nowMs - this.#changedMs < ACTIVE_MS;
  }

  /** True when the thread had almost no time to spare of late. */
  isBusy(nowMs = this.#clock.monotonicMs()): boolean {
    const last = this.#sample;
    if (nowMs - last.atMs >= SAMPLE_MS) {
      const idleMs = this.#idleMs();
      const utilization = 1 - (idleMs - last.idleMs) / (nowMs - last.atMs);
      this.#sample = { atMs: nowMs, idleMs, isBusy: utilization >= BUSY_UTILIZATION_MIN };
    }
    return this.#sample.isBusy;
  }
}
