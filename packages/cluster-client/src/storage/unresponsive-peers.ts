type Listener = (nodeId: string, isUnresponsive: boolean) => void;

/**
 * The remote metadata nodes that have just missed their Raft heartbeats. The local metadata node
 * fills this set, so that other services in its process learn of a failure before calls time out.
 */
export class UnresponsivePeers {
  readonly #nodeIds = new Set<string>();
  readonly #listeners = new Set<Listener>();

  get nodeIds(): string[] {
    return [...this.#nodeIds];
  }

  has(nodeId: string): boolean {
    return this.#nodeIds.has(nodeId);
  }

  set(nodeId: string, isUnresponsive: boolean): void {
    if (isUnresponsive) this.#nodeIds.add(nodeId);
    else if (!this.#nodeIds.delete(nodeId)) return;
    for (const listener of this.#listeners) listener(nodeId, isUnresponsive);
  }

  clear(): void {
    for (const nodeId of this.#nodeIds) this.set(nodeId, false);
  }

  /** Calls `listener` when a node becomes unresponsive or recovers. Returns the unsubscriber. */
  listen(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
