import { assert } from '@azimuth/common';

/** Caches the leader of each Raft group, as learned from responses. */
export class LeaderTable {
  readonly #nodes: ReadonlyMap<string, unknown>;
  readonly #leaders = new Map<string, string>();
  #next = 0;

  /** @param nodes the present nodes by id. The owner of this map keeps it current. */
  constructor(nodes: ReadonlyMap<string, unknown>) {
    assert(nodes.size > 0, 'no metadata nodes');
    this.#nodes = nodes;
  }

  set(group: string, nodeId: string): void {
    this.#leaders.set(group, nodeId);
  }

  get(group: string): string | undefined {
    return this.#leaders.get(group);
  }

  /** Drops the cached leader if it is `nodeId`, which no longer leads or does not respond. */
  forget(group: string, nodeId: string): void {
    if (this.#leaders.get(group) === nodeId) this.#leaders.delete(group);
  }

  /** The known leader, or else any of the `hosts` that did not fail just now. */
  choose(group: string, failed: ReadonlySet<string>, hosts: () => readonly string[]): string {
    const leader = this.#leaders.get(group);
    // The cached leader may be a node that has left the cluster.
    if (leader !== undefined && this.#nodes.has(leader) && !failed.has(leader)) return leader;
    const nodeIds = hosts();
    for (let tries = 0; tries < nodeIds.length; tries += 1) {
      const nodeId = nodeIds[(this.#next + tries) % nodeIds.length] as string;
      if (failed.has(nodeId)) continue;
      this.#next = (this.#next + tries + 1) % nodeIds.length;
      return nodeId;
    }
    return nodeIds[0] as string;
  }
}
