/** A search for a leader that has failed for this long was not just an election. */
const OUTAGE_AFTER_MS = 5_000;
/** An outage is forgotten when no request has met it for this long. */
const KEPT_MS = 10_000;
/** The record of the hosts may be wrong, so one request in this time asks all nodes. */
const WIDE_SEARCH_INTERVAL_MS = 5_000;

/**
 * A circuit breaker for each index group. While a group is known to have no leader, a request asks
 * its hosts once and fails. Waiting requests would take the places of those for other groups, and
 * flood the nodes that are left. No request is held back, so the first one finds a new leader.
 * Times are monotonic. Pure.
 */
export class GroupOutages {
  readonly #outages = new Map<string, { metMs: number; searchedMs: number }>();

  /** A request has ended without a leader. */
  noteFailure(group: string, startMs: number, nowMs: number): void {
    if (group !== 'root' && nowMs - startMs >= OUTAGE_AFTER_MS)
      this.#outages.set(group, { metMs: nowMs, searchedMs: nowMs });
  }

  noteLeader(group: string): void {
    this.#outages.delete(group);
  }

  /** What a request does when it has asked all hosts of the group in vain. */
  nextStep(group: string, nowMs: number): 'wait' | 'ask-all' | 'fail' {
    const outage = this.#outages.get(group);
    if (outage === undefined || nowMs - outage.metMs > KEPT_MS) return 'wait';
    outage.metMs = nowMs;
    if (nowMs - outage.searchedMs < WIDE_SEARCH_INTERVAL_MS) return 'fail';
    outage.searchedMs = nowMs;
    return 'ask-all';
  }
}
