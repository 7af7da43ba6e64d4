type Listener = (nodeId: string, isSilent: boolean) => void;

/**
 * The remote metadata nodes that have just missed their Raft heartbeats. The metadata node of this
 * process notices that long before a request times out, and tells the other roles here.
 */
export class SilentPeers {
  readonly #nodeIds = new Set<string>();
  readonly #listeners = new Set<Listener>();

  get nodeIds(): string[] {
    return [...this.#nodeIds];
  }

  has(nodeId: string): boolean {
    return this.#nodeIds.has(nodeId);
  }

  set(nodeId: string, isSilent: boolean): void {
    if (isSilent) this.#nodeIds.add(nodeId);
    else if (!this.#nodeIds.delete(nodeId)) return;
    for (const listener of this.#listeners) listener(nodeId, isSilent);
  }

  clear(): void {
    for (const nodeId of this.#nodeIds) this.set(nodeId, false);
  }

  /** Tells of each node that falls silent or returns, until the returned function is called. */
  listen(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
