import type { NodeAddress } from '../metadata/node-address';

/**
 * Chooses between a node's configured address and the one that the cluster reports. The configured
 * one wins until the reported one changes, because after all nodes restart at new addresses, the
 * cluster still reports the old ones.
 */
export class SettingsPrecedence {
  readonly #firstReported = new Map<string, string>();

  /**
   * True if the configured address overrides this one, which the cluster reports. It does until the
   * reported address changes, since the first report may date from before the node moved.
   * @param isReplayed true if the report may predate our startup, so it never counts as a change
   */
  isOlderThanSettings({ nodeId, host, port }: NodeAddress, isReplayed = false): boolean {
    const address = `${host}:${port}`;
    const first = (isReplayed ? undefined : this.#firstReported.get(nodeId)) ?? address;
    this.#firstReported.set(nodeId, first);
    return first === address;
  }
}
