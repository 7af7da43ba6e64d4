/** An overdue request waits while its server has completed another request this recently. */
const RECENT_MS = 3_000;
/** How long beyond its deadline a request waits for a server that serves only others. */
const OVERDUE_MS_MAX = 30_000;

/**
 * Tells an overloaded disk or Raft group from a failed one. A request that misses its deadline in a
 * queue that advances must wait: abandoning it would fail its client, or add a retry to the same
 * queue. Times are by the monotonic clock.
 */
export class QueueProgress {
  #completedMs = -Infinity;

  noteCompletion(nowMs: number): void {
    this.#completedMs = nowMs;
  }

  /** The time at which a request with this deadline fails, unless the queue advances again. */
  extend(deadlineMs: number): number {
    const extendedMs = Math.min(this.#completedMs + RECENT_MS, deadlineMs + OVERDUE_MS_MAX);
    return Math.max(deadlineMs, extendedMs);
  }
}
