import type { GroupLeader } from '@azimuth/records';

/** Age at which a metadata node's report of who leads each Raft group is ignored. */
const FRESH_MS = 3_000;

interface LeaderReport {
  readonly queriedMs: number;
  readonly groups: readonly GroupLeader[];
}

/** A Raft group's leader, as named by other nodes, that has not responded since `sinceMs`. */
export interface LeaderContact {
  readonly group: string;
  readonly leader: string;
  readonly sinceMs: number;
}

/** Finds Raft leaders that the metadata nodes report, but that this process cannot reach. */
export class LeaderReachability {
  readonly #responses = new Map<string, LeaderReport>();
  /**
   * The time from which each node's silence is measured: when we sent the last query that it
   * answered or, if it never answered, the query from which we learned that it is a leader.
   */
  readonly #lastContactMs = new Map<string, number>();

  /**
   * Records a node's list of Raft leaders, dated conservatively by the time we sent the query.
   *
   * @param groups null for an error response: the node is alive, and its last list stays valid
   */
  record(nodeId: string, queriedMs: number, groups: readonly GroupLeader[] | null): void {
    this.#lastContactMs.set(
      nodeId,
      Math.max(queriedMs, this.#lastContactMs.get(nodeId) ?? -Infinity),
    );
    const known = this.#responses.get(nodeId);
    if (groups === null || (known !== undefined && known.queriedMs > queriedMs)) return;
    this.#responses.set(nodeId, { queriedMs, groups });
    for (const { leader } of groups) {
      if (leader !== null && !this.#lastContactMs.has(leader))
        this.#lastContactMs.set(leader, queriedMs);
    }
  }

  /** Stops tracking nodes not in `queried`, so that their silence is not taken for a failure. */
  keepOnly(queried: readonly string[]): void {
    for (const nodeId of this.#lastContactMs.keys()) {
      if (!queried.includes(nodeId)) this.#lastContactMs.delete(nodeId);
    }
  }

  /** Returns the leader whose last response is the oldest; null when no leader is known. */
  longest(nowMs: number): LeaderContact | null {
    let longest: LeaderContact | null = null;
    for (const [group, { leader }] of this.#newest(nowMs)) {
      if (leader === null) continue;
      const sinceMs = this.#lastContactMs.get(leader) ?? nowMs;
      if (longest === null || sinceMs < longest.sinceMs) longest = { group, leader, sinceMs };
    }
    return longest;
  }

  /** For each Raft group, the leader report with the newest term. A term has at most one leader. */
  #newest(nowMs: number): ReadonlyMap<string, GroupLeader> {
    const newest = new Map<string, GroupLeader>();
    for (const { queriedMs, groups } of this.#responses.values()) {
      if (nowMs - queriedMs > FRESH_MS) continue;
      for (const each of groups) {
        const known = newest.get(each.group);
        const isNewer = known === undefined || each.term > known.term;
        const saysMore = known?.term === each.term && known.leader === null;
        if (isNewer || saysMore) newest.set(each.group, each);
      }
    }
    return newest;
  }
}
