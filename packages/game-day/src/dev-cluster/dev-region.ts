import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import {
  findFreePorts,
  getOrAdd,
  invalidArgument,
  required,
  seededRandom,
  StoreError,
} from '@azimuth/common';
import type { Faults, Random } from '@azimuth/common';

import { rewriteJson } from './cluster-document';
import type { ProcessDocument, PrometheusTarget, RegionDocument } from './cluster-document';
import type { ControlAction } from './control-socket';
import {
  addressOf,
  devNodes,
  faultsPath,
  isStateless,
  LOOPBACK,
  PORT_OFFSETS,
  serverConfig,
  serverOf,
  serversOf,
} from './dev-layout';
import type {
  AddableRole,
  DevNode,
  DevRegionPlan,
  DevRole,
  DevServer,
  EndpointPorts,
} from './dev-layout';
import { DevProcess } from './dev-process';
import type { DevProcessOptions } from './dev-process';
import { addRegionNode, legacyAdminFile, markRegionFormed, removeRegionNode } from './dev-state';
import type { RegionState } from './dev-state';
import type { FailoverTarget } from './failover-proxy';
import type { ScopedRule } from './links/link-rule';
import { openLinks } from './links/open-links';
import type { LinkChoice } from './links/open-links';
import type { RegionLinks } from './links/region-links';
import { openLoadBalancer } from './load-balancer';
import { adoptNodes, lostDirectories, readServerState } from './server-directory';
import { describeLate, StartupTimeout } from './startup-timeout';
import type { LateProcess } from './startup-timeout';
import type { RunTool } from './system-tool';
import type { TcpProxy } from './tcp-proxy';

const STOP_TIMEOUT_MS = 8_000;
const PORTS_PER_NODE = Object.keys(PORT_OFFSETS).length;
/** Nodes per range of consecutive ports. `findFreePorts` finds at most 99 without a gap. */
const NODES_PER_BLOCK = 12;

export interface DevRegionOptions extends Pick<
  DevProcessOptions,
  'env' | 'clock' | 'onCrash' | 'onChange'
> {
  readonly plan: RegionState &
    Omit<DevRegionPlan, 'portOf' | 'hostOf' | 'addressMapOf' | 'separated'>;
  /** How link faults are injected: by proxies, by network namespaces, or not at all. */
  readonly links: LinkChoice;
  /** True runs each stateless role, such as a gateway, in a process of its own. */
  readonly separatesRoles: boolean;
  readonly runTool: RunTool;
  readonly reservedPorts: ReadonlySet<number>;
  /** Path of the program that runs a server: `node main server --config FILE`. */
  readonly main: string;
  readonly random: Random;
}

/** One region of a development cluster: its servers and load balancers. */
export class DevRegion {
  readonly name: string;
  readonly #options: DevRegionOptions;
  #plan: DevRegionPlan;
  readonly #processes = new Map<string, DevProcess>();
  readonly #links: RegionLinks | null;
  readonly #loadBalancers: TcpProxy[] = [];
  #isStopping = false;

  private constructor(options: DevRegionOptions, plan: DevRegionPlan, links: RegionLinks | null) {
    this.name = plan.name;
    this.#options = options;
    this.#plan = plan;
    this.#links = links;
  }

  /** Chooses ports and sets up the network between the nodes. Does not start any process. */
  static async prepare(options: DevRegionOptions): Promise<DevRegion> {
    const { name: region, directory, shape, clusterSecret } = options.plan;
    // A fixed seed gives the same addresses at each startup, if they are free.
    const random = seededRandom(parseInt(clusterSecret.slice(0, 8), 16));
    // Include removed nodes, because the server that hosted one still uses its ports.
    const all = [...devNodes(shape), ...options.plan.nodes];
    const nodes = [...new Map(all.map((node) => [node.nodeId, node])).values()];
    const portOf = await assignPorts(nodes, options.reservedPorts, random);
    const dialedPortsOf = (node: DevNode): number[] => {
      const { metadata, storage, shards } = PORT_OFFSETS;
      return isStateless(node)
        ? []
        : [metadata, storage, shards].map((offset) => portOf(node.nodeId) + offset);
    };
    const linkOptions = { nodes, region, dialedPortsOf, random, launcherPid: process.pid };
    const links = await openLinks(options.links, { ...options, ...linkOptions });
    const plan: DevRegionPlan = {
      ...options.plan,
      separated: options.separatesRoles ? namesOf(nodes.filter(isStateless)) : [],
      portOf,
      hostOf: (nodeId) => links?.hostOf?.(nodeId) ?? LOOPBACK,
      addressMapOf: (nodeId) => links?.addressMapOf?.(nodeId) ?? {},
    };
    rmSync(join(directory, 'faults'), { recursive: true, force: true });
    if (plan.withFaults) mkdirSync(join(directory, 'faults'));
    return new DevRegion(options, plan, links);
  }

  get endpoint(): string {
    return `http://${LOOPBACK}:${this.#plan.endpointPorts.httpPort}`;
  }

  get processCount(): number {
    return serversOf(this.#plan).length;
  }

  /**
   * True when a gateway and a majority of the metadata nodes are ready. Gateways cannot serve
   * without that majority.
   */
  get isReady(): boolean {
    const ofRole = (role: DevRole): readonly DevProcess[] => this.#processesOf(this.#nodesOf(role));
    const metadata = ofRole('metadata');
    const isMost = 2 * metadata.filter(({ isReady }) => isReady).length > metadata.length;
    return isMost && ofRole('gateway').some(({ isReady }) => isReady);
  }

  /** Starts all processes and load balancers; resolves when all are ready. */
  async start(signal: AbortSignal): Promise<void> {
    for (const [name, port] of Object.entries(this.#plan.endpointPorts)) {
      this.#loadBalancers.push(await this.#openLoadBalancer(port, name as keyof EndpointPorts));
    }
    adoptNodes(this.#plan, this.#options.plan);
    // Start the metadata servers first: on a busy machine, the other nodes' retries would starve
    // the Raft election of CPU.
    const first = serversOf(this.#plan, this.#nodesOf('metadata')).flatMap(({ nodes }) => nodes);
    for (const nodes of [first, this.#plan.nodes.filter((node) => !first.includes(node))]) {
      await this.#startServers(nodes);
      await this.#waitReady(nodes, signal);
    }
    markRegionFormed(this.#plan.directory);
  }

  /** Makes the gateways reload identities and certificates. */
  reload(): void {
    for (const process of this.#processesOf(this.#nodesOf('gateway'))) process.reload();
  }

  get failoverTarget(): FailoverTarget {
    const gateways = () =>
      this.#processesOf(this.#nodesOf('gateway')).map(({ adminUrl }) => adminUrl);
    return { host: LOOPBACK, port: this.#plan.endpointPorts.httpPort, gateways };
  }

  #openLoadBalancer(port: number, portName: keyof EndpointPorts): Promise<TcpProxy> {
    return openLoadBalancer(
      { host: LOOPBACK, port },
      this.#nodesOf('gateway').map((node) => ({
        host: this.#plan.hostOf(node.nodeId),
        port: this.#plan.portOf(node.nodeId) + PORT_OFFSETS[portName],
        readyUrl: () => `${this.#processOf(serverOf(this.#plan, node)).adminUrl}/readyz`,
      })),
      this.#options.clock,
    );
  }

  /** Stops all processes, gateways and curators first, because they depend on the others. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const proxy of this.#loadBalancers) proxy.close();
    const users = serversOf(this.#plan).filter(({ nodes }) => nodes.every(isStateless));
    await Promise.all(users.map((server) => this.#processOf(server).stop(STOP_TIMEOUT_MS)));
    await Promise.all([...this.#processes.values()].map((each) => each.stop(STOP_TIMEOUT_MS)));
    await this.#links?.close();
  }

  /**
   * Kills, freezes, thaws or starts zones or nodes. A node named by its id is first moved to its
   * own process, if possible; the action `separate` does only that. Returns all affected nodes.
   *
   * @throws StoreError NOT_FOUND for an unknown zone or node; UNAVAILABLE when a process does not
   *   get ready; INVALID_ARGUMENT for `separate` on a node that must share its process.
   */
  async act(
    action: ControlAction,
    scope: 'zone' | 'node',
    names: readonly string[],
  ): Promise<readonly string[]> {
    const chosen = names.flatMap((name) => this.#named(scope, name));
    if (action === 'start') return this.#startNodes(chosen);
    const single = chosen.filter(({ nodeId }) => names.includes(nodeId));
    if (action === 'separate') {
      if (!single.every((node) => this.#canBeAlone(node))) {
        throw invalidArgument(
          'the metadata and the disks of a zone belong to one server',
          'create the cluster with --separate-roles',
        );
      }
      return this.#separate(chosen);
    }
    if (action !== 'thaw') await this.#separate(single);
    await Promise.all(this.#processesOf(chosen).map(async (process) => process[action]()));
    return serversOf(this.#plan, chosen).flatMap(({ nodes }) => namesOf(nodes));
  }

  /** Returns the nodes that a name selects. A server's name selects all nodes in that process. */
  #named(scope: 'zone' | 'node', name: string): readonly DevNode[] {
    const named = this.#plan.nodes.filter((node) => {
      if (scope === 'zone') return node.zone === name;
      const server = serverOf(this.#plan, node);
      return (
        [node.nodeId, unitOf(server).nodeId].includes(name) ||
        (node.role === 'metadata' && this.#idOf(server, node.role) === name)
      );
    });
    if (named.length === 0) throw new StoreError('NOT_FOUND', { [scope]: name });
    return named;
  }

  #canBeAlone(node: DevNode): boolean {
    const { nodes } = serverOf(this.#plan, node);
    return isStateless(node) || nodes.every((each) => each === node || isStateless(each));
  }

  /**
   * Gives each node (one role instance) a server process to itself, so that it can fail alone. A
   * node with data stays where it is, and the stateless nodes that share its server move out.
   */
  async #separate(nodes: readonly DevNode[]): Promise<readonly string[]> {
    const alone = nodes.filter((node) => this.#canBeAlone(node));
    for (const server of serversOf(this.#plan, alone)) {
      const isEmptied = server.nodes.some((node) => alone.includes(node) && !isStateless(node));
      const leaving = server.nodes.filter(
        (node) => isStateless(node) && (isEmptied || alone.includes(node)),
      );
      if (server.nodes.length === 1 || this.#processOf(server).state === 'stopped') continue;
      await this.#reconfigure(server, ({ separated }) => ({
        separated: [...separated, ...namesOf(leaving)],
      }));
    }
    return namesOf(alone);
  }

  /** Changes which nodes (role instances) a server process hosts. Restarts it if it is running. */
  async #reconfigure(
    server: DevServer,
    change: (plan: DevRegionPlan) => Partial<DevRegionPlan>,
  ): Promise<void> {
    const process = this.#processOf(server);
    const [{ state }, wasReady] = [process, this.isReady];
    if (state === 'frozen' && server.nodes.length > 1)
      throw new StoreError('UNAVAILABLE', { reason: `the server ${server.name} is frozen` });
    await process.stop(STOP_TIMEOUT_MS);
    this.#plan = { ...this.#plan, ...change(this.#plan) };
    this.#options.onChange();
    if (state === 'stopped') return;
    const nodes = server.nodes.filter((node) => this.#plan.nodes.includes(node));
    await this.#startServers(nodes);
    if (wasReady) await this.#waitReady(nodes);
  }

  /** Starts the stopped ones among `nodes`, and waits until they are ready. */
  async #startNodes(nodes: readonly DevNode[]): Promise<readonly string[]> {
    const stateOf = (node: DevNode) => this.#processOf(serverOf(this.#plan, node)).state;
    const stopped = nodes.filter((node) => stateOf(node) === 'stopped');
    if (!this.#options.separatesRoles) {
      const zones = stopped
        .filter(({ role, isAdded }) => role === 'metadata' && isAdded !== true)
        .map(({ zone }) => zone);
      const returning = namesOf(stopped.filter(({ zone }) => zones.includes(zone)));
      const separated = this.#plan.separated.filter((name) => !returning.includes(name));
      this.#plan = { ...this.#plan, separated };
    }
    await this.#startServers(stopped);
    await this.#waitReady(nodes.filter((node) => stateOf(node) !== 'frozen'));
    return namesOf(nodes);
  }

  /**
   * Adds a node to the region permanently, starts it, and returns its id. A storage node joins the
   * cluster by itself. A metadata node waits for `azimuth metadata add` or `replace`.
   *
   * @throws StoreError UNAVAILABLE when the region runs with network fault injection (`--links`) or
   *   has never been ready, or when the new process does not get ready.
   */
  async addNode(role: AddableRole, zone: string): Promise<readonly string[]> {
    if (this.#links !== null) {
      throw new StoreError('UNAVAILABLE', {
        reason: 'a cluster that runs with --links cannot get new nodes',
        hint: 'start it without --links',
      });
    }
    const node = addRegionNode(this.#plan.directory, { role, zone });
    const added = await assignPorts([node], this.#options.reservedPorts, this.#options.random);
    const { nodes, portOf } = this.#plan;
    this.#plan = {
      ...this.#plan,
      nodes: [...nodes, node],
      portOf: (nodeId) => (nodeId === node.nodeId ? added : portOf)(nodeId),
    };
    await this.#startNodes([node]);
    return [node.nodeId];
  }

  /**
   * Stops a node permanently, and returns `[name]`. The name is never reused. The node's directory
   * remains, and the operator must still remove the node from the cluster's membership.
   *
   * @throws StoreError NOT_FOUND; INVALID_ARGUMENT for a role that cannot be removed.
   */
  async removeNode(name: string): Promise<readonly string[]> {
    const [node, other] = this.#named('node', name);
    if (node === undefined || other !== undefined || isStateless(node))
      throw invalidArgument('only metadata and storage nodes can be removed');
    await this.#reconfigure(serverOf(this.#plan, node), ({ directory, nodes }) => {
      removeRegionNode(directory, node.nodeId);
      return { nodes: nodes.filter((each) => each !== node) };
    });
    return [name];
  }

  /** Starts the servers of these nodes, which must be stopped. */
  async #startServers(nodes: readonly DevNode[]): Promise<void> {
    const { main, env } = this.#options;
    for (const server of serversOf(this.#plan, nodes)) {
      const child = this.#processOf(server);
      const config = serverConfig(this.#plan, server);
      mkdirSync(config.data, { recursive: true, mode: 0o700 });
      rewriteJson(child.configFile, config, 0o600);
      const adminFile = legacyAdminFile(this.#plan.directory);
      if (config.roles.includes('metadata') && existsSync(adminFile))
        rewriteJson(adminFile, config, 0o600);
      for (const lost of lostDirectories(config)) {
        const args = [main, 'server', 'declare-lost', lost, '--config', child.configFile];
        // Ignore a failure here: the server will then report the missing directory at startup.
        await promisify(execFile)(process.execPath, args, { env }).catch(() => undefined);
      }
      if (!this.#isStopping) child.start();
    }
  }

  /** Sets network faults. The metadata and storage nodes of one server share their rules. */
  setLinks(rules: readonly ScopedRule[]): Promise<void> {
    const endOf = (scope: string): string => {
      const node = this.#plan.nodes.find(({ nodeId }) => nodeId === scope);
      return node === undefined || isStateless(node) ? scope : serverOf(this.#plan, node).owner;
    };
    return this.requireLinks().set(
      rules.map(({ from, to, rule }) => ({ from: endOf(from), to: endOf(to), rule })),
    );
  }

  /** Returns the fault-injecting links. @throws StoreError UNAVAILABLE without `--links` */
  requireLinks(): RegionLinks {
    if (this.#links !== null) return this.#links;
    throw new StoreError('UNAVAILABLE', {
      reason: 'the links of this cluster cannot be changed',
      hint: 'start it with --links',
    });
  }

  /**
   * Tells nodes which faults to inject. They apply the change within 250 ms.
   *
   * @throws StoreError UNAVAILABLE when the region was started without faults; NOT_FOUND.
   */
  setFaults(names: readonly string[], faults: Faults): readonly string[] {
    if (!this.#plan.withFaults) {
      throw new StoreError('UNAVAILABLE', {
        reason: 'the cluster runs without fault injection',
        hint: 'start it with --faults',
      });
    }
    for (const node of names.flatMap((name) => this.#named('node', name)))
      rewriteJson(faultsPath(this.#plan, node), faults, 0o600);
    return names;
  }

  describe(): RegionDocument {
    const { httpsPort, websitePort } = this.#plan.endpointPorts;
    return {
      name: this.name,
      endpoint: this.endpoint,
      console: this.#plan.gateway.consoleUrl ?? '',
      ...(httpsPort !== undefined && { httpsEndpoint: `https://${LOOPBACK}:${httpsPort}` }),
      ...(websitePort !== undefined && { websiteEndpoint: `http://${LOOPBACK}:${websitePort}` }),
      gateways: this.#nodesOf('gateway').map(({ nodeId, zone }) => ({
        zone,
        url: `http://${addressOf(this.#plan, { owner: nodeId }, 'httpPort')}`,
      })),
      hasLinks: this.#links !== null,
      canDelayLinks: this.#links?.canDelay ?? false,
      hasFaults: this.#plan.withFaults,
      hasStorageServers: this.#plan.hasStorageServers,
      accessKey: this.#plan.accessKey,
      secretKey: this.#plan.secretKey,
      processes: serversOf(this.#plan).flatMap((server) => this.#describe(server)),
    };
  }

  #describe(server: DevServer): readonly ProcessDocument[] {
    const { pid, state, adminUrl: admin } = this.#processOf(server);
    if (pid === null || state === 'stopped') return [];
    const shared = { zone: server.zone, pid, admin, state, data: this.#dataOf(server) };
    const describe = ({ role, nodeId }: Unit): ProcessDocument => ({
      role,
      node: nodeId,
      id: this.#idOf(server, role),
      ...shared,
      ...((role === 'metadata' || role === 'storage') && {
        rpc: addressOf(this.#plan, server, role),
      }),
    });
    const unit = describe(unitOf(server));
    return [unit.role === 'server' ? { ...unit, nodes: server.nodes.map(describe) } : unit];
  }

  /** Scrape targets for all servers. Stopped ones are included, so that their alerts fire. */
  prometheusTargets(): PrometheusTarget[] {
    return serversOf(this.#plan).map((server) => ({
      targets: [addressOf(this.#plan, server, 'admin')],
      labels: {
        region: this.name,
        zone: server.zone,
        role: unitOf(server).role,
        node: server.name,
      },
    }));
  }

  #idOf(server: DevServer, role: Unit['role']): string {
    const state = role === 'metadata' ? readServerState(this.#dataOf(server)) : null;
    return state?.metadataId ?? server.name;
  }

  #dataOf({ name }: DevServer): string {
    return join(this.#plan.directory, name);
  }

  #nodesOf(role: DevRole): readonly DevNode[] {
    return this.#plan.nodes.filter((node) => node.role === role);
  }

  #processesOf(nodes: readonly DevNode[]): readonly DevProcess[] {
    return serversOf(this.#plan, nodes).map((server) => this.#processOf(server));
  }

  #processOf(server: DevServer): DevProcess {
    return getOrAdd(this.#processes, server.name, () => {
      const prefix = this.#links?.commandPrefixOf?.(server.owner) ?? [];
      return new DevProcess({
        ...this.#options,
        name: server.name,
        data: this.#dataOf(server),
        adminUrl: `http://${addressOf(this.#plan, server, 'admin')}`,
        command: [...prefix, process.execPath, this.#options.main],
      });
    });
  }

  /** Waits until the nodes are ready. @throws StoreError UNAVAILABLE with the reasons; CANCELLED */
  async #waitReady(nodes: readonly DevNode[], signal?: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const timeout = new StartupTimeout(startedMs);
    const late: LateProcess[] = [];
    await Promise.all(
      this.#processesOf(nodes).map(async (process) => {
        const waitsFor = await process.waitReady(timeout, signal);
        if (waitsFor !== null) late.push({ nodeId: process.name, waitsFor });
      }),
    );
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    if (late.length === 0) return;
    throw new StoreError('UNAVAILABLE', {
      reason: 'some processes did not get ready',
      hint: 'read their logs',
      notReady: describeLate(late),
      waited: `${Math.round((clock.monotonicMs() - startedMs) / 1_000)} s`,
      load: `${loadavg()[0]?.toFixed(1) ?? '?'} on ${availableParallelism()} processors`,
      logs: join(this.#plan.directory, 'SERVER', 'log'),
    });
  }
}

interface Unit {
  readonly nodeId: string;
  readonly role: DevRole | 'server';
}

/** Returns the name and role under which `cluster.json` lists a server. */
function unitOf({ zone, nodes: [first, second] }: DevServer): Unit {
  return (second === undefined ? first : undefined) ?? { nodeId: `${zone}-server`, role: 'server' };
}

function namesOf(nodes: readonly DevNode[]): string[] {
  return nodes.map(({ nodeId }) => nodeId);
}

/** Reserves a range of free ports for each node. */
async function assignPorts(
  nodes: readonly DevNode[],
  reserved: ReadonlySet<number>,
  random: Random,
): Promise<DevRegionPlan['portOf']> {
  const ports: number[] = [];
  for (let left = nodes.length; left > 0; left -= NODES_PER_BLOCK) {
    const count = Math.min(left, NODES_PER_BLOCK) * PORTS_PER_NODE;
    ports.push(...(await findFreePorts(count, { host: LOOPBACK, reserved, random })));
  }
  const names = namesOf(nodes);
  return (nodeId) => required(ports[names.indexOf(nodeId) * PORTS_PER_NODE], 'port');
}
