import type { Clock, Random } from '@azimuth/common';

import { LOOPBACK } from '../dev-layout';
import type { DevNode } from '../dev-layout';
import type { TcpProxy } from '../tcp-proxy';
import { openLinkProxy } from './link-proxy';
import { RegionLinks } from './region-links';

export interface ProxyLinksOptions {
  readonly nodes: readonly DevNode[];
  /** The ports of a node to which other nodes connect. */
  readonly dialedPortsOf: (node: DevNode) => readonly number[];
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Injects network faults through TCP proxies. It proxies all connections between zones, and those
 * from a gateway to its own zone's metadata node. Other traffic within a zone is direct.
 */
export class ProxyLinks extends RegionLinks {
  readonly #proxies: TcpProxy[] = [];
  readonly #maps = new Map<string, Record<string, string>>();

  static async open(options: ProxyLinksOptions): Promise<ProxyLinks> {
    const { nodes } = options;
    const links = new ProxyLinks(nodes, true);
    for (const from of nodes) {
      for (const to of nodes.filter((each) => isLinked(from, each))) {
        await links.#add(from, to, options);
      }
    }
    return links;
  }

  override addressMapOf(nodeId: string): Readonly<Record<string, string>> | undefined {
    return this.#maps.get(nodeId);
  }

  close(): void {
    for (const proxy of this.#proxies) proxy.close();
  }

  async #add(from: DevNode, to: DevNode, options: ProxyLinksOptions): Promise<void> {
    const { dialedPortsOf, clock, random } = options;
    for (const port of dialedPortsOf(to)) {
      const proxy = await openLinkProxy({ from, to, port, rules: this.rules, clock, random });
      this.#proxies.push(proxy);
      const map = this.#maps.get(from.nodeId) ?? {};
      map[`${LOOPBACK}:${port}`] = `${LOOPBACK}:${proxy.port}`;
      this.#maps.set(from.nodeId, map);
    }
  }
}

function isLinked(from: DevNode, to: DevNode): boolean {
  if (from.zone !== to.zone) return true;
  return from.role === 'gateway' && to.role === 'metadata';
}
