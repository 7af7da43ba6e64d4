import type { GroupLeader } from '@azimuth/records';

/** A node's list of leaders is ignored when it is older than this. */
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

/**
 * Finds Raft leaders that other nodes can reach but this process cannot, from the metadata nodes'
 * leader lists. A leaderless group does not count: no other gateway could reach it either.
 */
export class LeaderReachability {
  readonly #responses = new Map<string, LeaderReport>();
  /**
   * For each node, when we sent the query to which it last responded. For a node that never
   * responded: when we sent the query whose response first named it as a leader.
   */
  readonly #lastContactMs = new Map<string, number>();

  /**
   * Records a response of `nodeId`, dated conservatively by the time its query was sent.
   *
   * @param groups null when the node refused: it is alive, and its earlier response stays valid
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

  /** Forgets the nodes that were not queried, such as joining ones: they are not unresponsive. */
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
