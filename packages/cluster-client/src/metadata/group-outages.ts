/** A Raft group without a leader for this long has an outage, not just an election. */
const OUTAGE_AFTER_MS = 5_000;
/** An outage record expires when no request has hit it for this long. */
const OUTAGE_TTL_MS = 10_000;
/** How often to ask all nodes for a leaderless Raft group, in case it has moved to other nodes. */
const WIDE_SEARCH_INTERVAL_MS = 5_000;

/**
 * A circuit breaker for each index group. While a group is known to have no leader, a request tries
 * its hosts once and fails: retries would flood them and crowd out requests for healthy groups.
 * Since every request still tries, a new leader is found at once. Times are monotonic. Pure.
 */
export class GroupOutages {
  readonly #outages = new Map<string, { metMs: number; searchedMs: number }>();

  /** Records a failed search for a leader. If it took long enough, later requests fail fast. */
  noteFailure(group: string, startMs: number, nowMs: number): void {
    if (group !== 'root' && nowMs - startMs >= OUTAGE_AFTER_MS)
      this.#outages.set(group, { metMs: nowMs, searchedMs: nowMs });
  }

  noteLeader(group: string): void {
    this.#outages.delete(group);
  }

  /** Decides what a request does after it found no leader among the Raft group's known replicas. */
  nextStep(group: string, nowMs: number): 'wait' | 'ask-all' | 'fail' {
    const outage = this.#outages.get(group);
    if (outage === undefined || nowMs - outage.metMs > OUTAGE_TTL_MS) return 'wait';
    outage.metMs = nowMs;
    if (nowMs - outage.searchedMs < WIDE_SEARCH_INTERVAL_MS) return 'fail';
    outage.searchedMs = nowMs;
    return 'ask-all';
  }
}
