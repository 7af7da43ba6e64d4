import type { NodeAddress } from '../metadata/node-address';

/**
 * Chooses between a node's configured address and the one that the cluster reports. The configured
 * one wins until the reported one changes, because after all nodes restart at new addresses, the
 * cluster still reports the old ones.
 */
export class SettingsPrecedence {
  readonly #firstReported = new Map<string, string>();

  /**
   * True while the cluster still reports the address that it first reported for this node, so the
   * configured address wins. With `isReplayed` (possibly stale), this report counts as the first.
   */
  isOlderThanSettings({ nodeId, host, port }: NodeAddress, isReplayed = false): boolean {
    const address = `${host}:${port}`;
    const first = (isReplayed ? undefined : this.#firstReported.get(nodeId)) ?? address;
    this.#firstReported.set(nodeId, first);
    return first === address;
  }
}
