import { LocalNodes } from '@azimuth/cluster-client';
import { listenHostOf, startAdminServer } from '@azimuth/common';
import type { AdminEndpoints, Service } from '@azimuth/common';
import type { Host, NodeEndpoints, NodeHost } from '@azimuth/runtime';
import { AggregatorRegistry, Registry } from 'prom-client';

import { ROLES } from './roles';
import type { NodeRole } from './roles';

interface HostedNode {
  readonly role: NodeRole;
  service: Service | null;
  /** The node's health checks and metrics; null while it starts or reopens its disks. */
  endpoints: NodeEndpoints | null;
}

/** The nodes that this process runs or supervises, with their combined health and metrics. */
export class NodeSet {
  readonly local = new LocalNodes();
  /** What the process waits for before it can be ready; null once it has started all its nodes. */
  waitsFor: string | null = 'its start';
  /** True while the process is still starting other roles; see `NodeHost.isBusy`. */
  isBusy = false;
  readonly #nodes = new Map<string, HostedNode>();
  readonly #processMetrics = new Registry();
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
    host.process.collectMetrics(this.#processMetrics);
  }

  get names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /** Starts a node. It gets an admin port of its own only if its settings name one. */
  async start(
    name: string,
    role: NodeRole,
    identities: Pick<NodeHost, 'tls' | 'admin'>,
    run: (host: NodeHost) => Promise<Service>,
  ): Promise<void> {
    const node: HostedNode = { role, service: null, endpoints: null };
    this.#nodes.set(name, node);
    node.service = await run({
      host: this.#host,
      local: this.local,
      ...identities,
      isBusy: () => this.isBusy,
      serveAdmin: async (endpoints, config) => {
        const listen = { host: listenHostOf(config), port: config.adminPort };
        const registry = this.#registryOf(() => [endpoints]);
        const own =
          listen.port === 0
            ? null
            : await startAdminServer({ ...endpoints, registry }, listen, this.#host);
        node.endpoints = endpoints;
        const close = async (): Promise<void> => {
          node.endpoints = null;
          await own?.close();
        };
        return { port: listen.port, close };
      },
    }).catch((error: unknown) => {
      this.#nodes.delete(name);
      throw error;
    });
  }

  async stop(name: string): Promise<void> {
    await this.#nodes.get(name)?.service?.close();
    this.#nodes.delete(name);
  }

  reload(): void {
    for (const { service } of this.#nodes.values()) service?.reload?.();
  }

  /** Stops each role before the roles that it uses, so that running requests can finish. */
  async close(): Promise<void> {
    this.waitsFor = 'its end';
    for (const role of ROLES.toReversed()) {
      const nodes = [...this.#nodes].filter(([, node]) => node.role === role);
      await Promise.all(nodes.map(([name]) => this.stop(name)));
    }
  }

  /** Returns what the process waits for; null when all its nodes are ready. */
  whyNotReady(): string | null {
    if (this.waitsFor !== null) return this.waitsFor;
    for (const { role, endpoints } of this.#nodes.values()) {
      const reason = endpoints === null ? `the start of its ${role} node` : endpoints.whyNotReady();
      if (reason !== null) return reason;
    }
    return null;
  }

  /** The handlers of the process's admin port: metrics, liveness and readiness. */
  endpoints(): AdminEndpoints {
    return {
      registry: this.#registryOf(() => this.#published()),
      isLive: () => this.#published().every((each) => each.isLive?.() !== false),
      whyNotReady: () => this.whyNotReady(),
      conditions: {
        '/active': () => {
          const [check] = this.#published().flatMap((each) => each.conditions?.['/active'] ?? []);
          return check === undefined ? 'a gateway' : check();
        },
      },
      documents: { '/nodes': () => this.names },
    };
  }

  /** The metrics of the process and of these nodes. Series that two nodes share are added up. */
  async metrics(nodes = this.#published()): Promise<Registry> {
    const registries = [this.#processMetrics, ...nodes.map(({ registry }) => registry)];
    const values = await Promise.all(registries.map((registry) => registry.getMetricsAsJSON()));
    return AggregatorRegistry.aggregate(values);
  }

  #published(): readonly NodeEndpoints[] {
    return [...this.#nodes.values()].flatMap(({ endpoints }) => endpoints ?? []);
  }

  #registryOf(nodes: () => readonly NodeEndpoints[]): AdminEndpoints['registry'] {
    const metrics = async (): Promise<string> => (await this.metrics(nodes())).metrics();
    return { contentType: this.#processMetrics.contentType, metrics };
  }
}
