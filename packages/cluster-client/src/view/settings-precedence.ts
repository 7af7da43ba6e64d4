import type { NodeAddress } from '../metadata/node-address';

/**
 * Decides whether the settings are newer than an address that the cluster reports. When all nodes
 * have restarted at new addresses, the cluster still reports the old ones. It can learn the new
 * ones only through the settings. So a reported address of a node in the settings is used only
 * after it differs from the first reported one.
 */
export class SettingsPrecedence {
  readonly #firstReported = new Map<string, string>();

  /**
   * True while the cluster reports the same address for the node as at first, so the configured one
   * wins. A report that may predate our startup (`isReplayed`) counts as the first.
   */
  isOlderThanSettings({ nodeId, host, port }: NodeAddress, isReplayed = false): boolean {
    const address = `${host}:${port}`;
    const first = (isReplayed ? undefined : this.#firstReported.get(nodeId)) ?? address;
    this.#firstReported.set(nodeId, first);
    return first === address;
  }
}
