import type { NodeAddress } from '../metadata/node-address';

/**
 * Decides whether the settings are newer than an address that the cluster reports. When all nodes
 * have restarted at new addresses, the cluster still reports the old ones. It can learn the new
 * ones only through the settings. So a reported address of a node in the settings is used only
 * after it differs from the first reported one.
 */
export class SettingsPrecedence {
  readonly #firstSaid = new Map<string, string>();

  /**
   * @param isReplayed true when the report is from before the start, as in a log that is replayed.
   */
  isOlderThanSettings({ nodeId, host, port }: NodeAddress, isReplayed = false): boolean {
    const address = `${host}:${port}`;
    const first = (isReplayed ? undefined : this.#firstSaid.get(nodeId)) ?? address;
    this.#firstSaid.set(nodeId, first);
    return first === address;
  }
}
