import type { GroupLeader } from '@azimuth/records';

/** Older answers of a node are ignored. */
const FRESH_MS = 3_000;

interface Answer {
  readonly askedMs: number;
  readonly groups: readonly GroupLeader[];
}

/** A group whose leader, as another node names it, has not answered since `sinceMs`. */
export interface SilentLeader {
  readonly group: string;
  readonly leader: string;
  readonly sinceMs: number;
}

/**
 * Finds leaders that other nodes can reach but this process cannot. It uses the answers of the
 * metadata nodes about who leads each group.
 *
 * A group that has no leader anywhere does not count as silent: another gateway could not reach a
 * leader either.
 */
export class LeaderSilence {
  readonly #answers = new Map<string, Answer>();
  /**
   * For each node, when we sent the question that it last answered. For a node that never answered:
   * when we sent the question whose answer first named it as a leader.
   */
  readonly #heardMs = new Map<string, number>();

  /**
   * Records an answer of `nodeId` to a question that was sent at `askedMs`. The time of the
   * question counts, because the answer cannot be older.
   *
   * @param groups null when the node refused to answer: the node is alive, and its earlier answer
   *   stays valid.
   */
  hear(nodeId: string, askedMs: number, groups: readonly GroupLeader[] | null): void {
    this.#heardMs.set(nodeId, Math.max(askedMs, this.#heardMs.get(nodeId) ?? -Infinity));
    const known = this.#answers.get(nodeId);
    if (groups === null || (known !== undefined && known.askedMs > askedMs)) return;
    this.#answers.set(nodeId, { askedMs, groups });
    for (const { leader } of groups) {
      if (leader !== null && !this.#heardMs.has(leader)) this.#heardMs.set(leader, askedMs);
    }
  }

  /**
   * Forgets all nodes that were not asked: their silence means nothing. It starts to count when
   * they are asked and named as leaders. A joining node is asked only after a request has found it.
   */
  keepOnly(asked: readonly string[]): void {
    for (const nodeId of this.#heardMs.keys()) {
      if (!asked.includes(nodeId)) this.#heardMs.delete(nodeId);
    }
  }

  /** The leader with the longest silence, however short; null when nobody names a leader. */
  longest(nowMs: number): SilentLeader | null {
    let longest: SilentLeader | null = null;
    for (const [group, { leader }] of this.#newest(nowMs)) {
      if (leader === null) continue;
      const sinceMs = this.#heardMs.get(leader) ?? nowMs;
      if (longest === null || sinceMs < longest.sinceMs) longest = { group, leader, sinceMs };
    }
    return longest;
  }

  /** For each group the answer with the newest term. A term has at most one leader. */
  #newest(nowMs: number): ReadonlyMap<string, GroupLeader> {
    const newest = new Map<string, GroupLeader>();
    for (const { askedMs, groups } of this.#answers.values()) {
      if (nowMs - askedMs > FRESH_MS) continue;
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
