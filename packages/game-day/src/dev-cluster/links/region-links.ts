import { StoreError } from '@azimuth/common';

import type { DevNode } from '../dev-layout';
import { checkRule, LinkRules } from './link-rule';
import type { ScopedRule } from './link-rule';

/** Links between the nodes of a region that can be cut, slowed or made lossy. */
export abstract class RegionLinks {
  /** False when the kernel can drop packets but cannot delay them. */
  readonly canDelay: boolean;
  protected readonly rules = new LinkRules();
  readonly #nodes: readonly DevNode[];

  protected constructor(nodes: readonly DevNode[], canDelay: boolean) {
    this.#nodes = nodes;
    this.canDelay = canDelay;
  }

  /** The address on which a node listens and at which the launcher reaches it. */
  hostOf?(nodeId: string): string;
  /** Maps each peer address to the proxy address that this node must dial instead. */
  addressMapOf?(nodeId: string): Readonly<Record<string, string>> | undefined;
  /** The command prefix that starts the process of a node. */
  commandPrefixOf?(nodeId: string): readonly string[];
  /** Applies changed network fault rules. Not needed if a subclass reads the rules on each use. */
  protected apply?(): Promise<void>;
  /** Releases the links' proxies or namespaces. Idempotent. */
  abstract close(): Promise<void> | void;

  /**
   * Sets all rules, or none after an error, and resolves when they are in effect. If several rules
   * match, the last one applies.
   *
   * @throws StoreError NOT_FOUND for an unknown zone or node, INVALID_ARGUMENT, UNAVAILABLE when
   *   these links do not support a rule.
   */
  async set(scoped: readonly ScopedRule[]): Promise<void> {
    if (!this.canDelay && scoped.some(({ rule }) => rule.delayMs > 0)) {
      throw new StoreError('UNAVAILABLE', {
        reason: 'this kernel cannot delay packets, because it lacks netem',
        hint: 'start the cluster with --links=proxy',
      });
    }
    for (const { from, to, rule } of scoped) {
      for (const scope of [from, to]) {
        if (this.#nodes.some(({ nodeId, zone }) => nodeId === scope || zone === scope)) continue;
        throw new StoreError('NOT_FOUND', { reason: `${scope} is not a zone or node` });
      }
      checkRule(rule);
    }
    for (const each of scoped) this.rules.set(each);
    await this.apply?.();
  }

  /** Removes all injected network faults. */
  async heal(): Promise<void> {
    this.rules.clear();
    await this.apply?.();
  }
}
