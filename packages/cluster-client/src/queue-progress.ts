/** A request's deadline is extended if its server completed another request within this time. */
const RECENT_MS = 3_000;
/** Longest extension of a request's deadline while its server keeps completing other requests. */
const OVERDUE_MS_MAX = 30_000;

/**
 * Extends the deadlines of requests to a disk or Raft group that still completes other requests. It
 * is overloaded rather than dead, and a retry would only join the same queue. Times are monotonic.
 */
export class QueueProgress {
  #completedMs = -Infinity;

  noteCompletion(nowMs: number): void {
    this.#completedMs = nowMs;
  }

  /** Extends a request's deadline if its disk or Raft group is still completing other requests. */
  extend(deadlineMs: number): number {
    const extendedMs = Math.min(this.#completedMs + RECENT_MS, deadlineMs + OVERDUE_MS_MAX);
    return Math.max(deadlineMs, extendedMs);
  }
}
