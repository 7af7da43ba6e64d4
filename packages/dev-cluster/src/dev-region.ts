import { mkdirSync, rmSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';

import { findFreePorts, invalidArgument, required, StoreError } from '@azimuth/common';
import type { Faults, Random } from '@azimuth/common';

import type { DoorRegion } from './active-door';
import { rewriteJson } from './cluster-document';
import type { ProcessDocument, PrometheusTarget, RegionDocument } from './cluster-document';
import type { ControlAction } from './control-socket';
import {
  ADMIN_NODE_ID,
  faultsPath,
  LOOPBACK,
  nodeConfig,
  portNames,
  requiredPort,
  sharedConfig,
  zoneNames,
} from './dev-layout';
import type { AddableRole, DevPorts, DevRegionPlan, DevRole, DoorPorts } from './dev-layout';
import { DevProcess } from './dev-process';
import type { DevProcessOptions, DevUnit } from './dev-process';
import { DevServer } from './dev-server';
import { addRegionNode, markRegionFormed, removeRegionNode } from './dev-state';
import type { Door } from './door';
import { openFrontDoor } from './front-door';
import { openLinks } from './links/open-links';
import type { LinkChoice } from './links/open-links';
import type { RegionLinks } from './links/region-links';
import { describeLate, StartPatience } from './start-patience';
import type { LateProcess } from './start-patience';
import type { RunTool } from './system-tool';

/** Maximum time that the other processes wait for the metadata nodes to start. */
const HEAD_START_MS = 3_000;
const STOP_TIMEOUT_MS = 8_000;

/** V8 flags by role. A gateway allocates many short-lived buffers. */
const NODE_FLAGS: Readonly<Partial<Record<DevUnit['role'], readonly string[]>>> = {
  gateway: ['--max-semi-space-size=64'],
};

export interface DevRegionOptions extends Pick<
  DevProcessOptions,
  'env' | 'clock' | 'onCrash' | 'onChange'
> {
  readonly directory: string;
  readonly plan: Omit<DevRegionPlan, 'ports' | 'nodeDirectory' | 'hostOf' | 'addressMapOf'>;
  /** The kind of links that can be cut and slowed. */
  readonly links: LinkChoice;
  /** True gives each node a process. Otherwise the nodes of a zone share one server. */
  readonly separatesRoles: boolean;
  readonly runTool: RunTool;
  readonly doorPorts: DoorPorts;
  readonly reservedPorts: ReadonlySet<number>;
  /** Path of the program that runs a role: `node main <role> --config FILE`. */
  readonly main: string;
  readonly random: Random;
}

/** One region: its processes and its front door. */
export class DevRegion {
  readonly name: string;
  readonly #options: DevRegionOptions;
  #plan: DevRegionPlan;
  /** One for each node. It stays stopped while its node runs inside a server. */
  #processes: readonly DevProcess[];
  readonly #servers: readonly DevServer[];
  readonly #links: RegionLinks | null;
  readonly #frontDoors: Door[] = [];
  #isStopping = false;

  private constructor(options: DevRegionOptions, plan: DevRegionPlan, links: RegionLinks | null) {
    this.name = plan.name;
    this.#options = options;
    this.#plan = plan;
    this.#links = links;
    this.#processes = plan.nodes.map((node) => this.#makeProcess(node));
    this.#servers = serversOf(options).map(
      (unit) => new DevServer(this.#makeProcess(unit), options.clock),
    );
  }

  /** Chooses ports and writes the configuration of every process. Does not start any process. */
  static async prepare(options: DevRegionOptions): Promise<DevRegion> {
    const ports = await assignPorts([...options.plan.nodes, ...serversOf(options)], options);
    const { nodes, name: region } = options.plan;
    const launcherPid = process.pid;
    const links = await openLinks(options.links, { ...options, nodes, region, ports, launcherPid });
    const plan: DevRegionPlan = {
      ...options.plan,
      ports,
      nodeDirectory: (nodeId) => join(options.directory, nodeId),
      hostOf: (nodeId) => links?.hostOf?.(nodeId) ?? LOOPBACK,
      addressMapOf: (nodeId) => links?.addressMapOf?.(nodeId) ?? {},
    };
    // Remove the faults of an earlier start.
    for (const { nodeId } of plan.nodes) rmSync(faultsPath(plan, nodeId), { force: true });
    writeConfigs(plan);
    return new DevRegion(options, plan, links);
  }

  get endpoint(): string {
    return `http://${LOOPBACK}:${this.#options.doorPorts.httpPort}`;
  }

  get processCount(): number {
    return this.#runners(this.#processes).length;
  }

  /**
   * True when a gateway and a majority of the metadata nodes are ready. Gateways cannot serve
   * without that majority.
   */
  get isReady(): boolean {
    const ofRole = (role: DevRole): readonly DevProcess[] =>
      this.#processes.filter(({ node }) => node.role === role).map((each) => this.#runner(each));
    const metadata = ofRole('metadata');
    const isMost = 2 * metadata.filter(({ isReady }) => isReady).length > metadata.length;
    return isMost && ofRole('gateway').some(({ isReady }) => isReady);
  }

  /** Starts all processes and the front door; resolves when all are ready. */
  async start(signal: AbortSignal): Promise<void> {
    for (const [name, port] of Object.entries(this.#options.doorPorts)) {
      this.#frontDoors.push(await this.#openFrontDoor(port, name));
    }
    await this.#startProcesses(this.#processes);
    await this.#waitReady(this.#processes, signal);
    if (this.#plan.isFormed) return;
    markRegionFormed(this.#options.directory);
    this.#follow({ isFormed: true });
  }

  /** Makes the gateways reload identities and certificates. */
  reload(): void {
    for (const process of this.#gateways()) this.#runner(process).reload();
  }

  /** What a load balancer for several regions needs to know. */
  get doorRegion(): DoorRegion {
    const gateways = this.#gateways().map((process) => process.adminUrl);
    return { host: LOOPBACK, port: this.#options.doorPorts.httpPort, gateways };
  }

  #openFrontDoor(port: number, portName: string): Promise<Door> {
    return openFrontDoor(
      { host: LOOPBACK, port },
      this.#gateways().map((process) => ({
        host: this.#plan.hostOf(process.node.nodeId),
        port: requiredPort(this.#plan, process.node.nodeId, portName),
        readyUrl: `${process.adminUrl}/readyz`,
      })),
      this.#options.clock,
    );
  }

  /**
   * Stops all processes. Gateways and curators stop first because they use the metadata and storage
   * nodes.
   */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const door of this.#frontDoors) door.close();
    const users = this.#processes.filter(({ node }) => !isDataRole(node.role));
    const holders = this.#allProcesses().filter((process) => !users.includes(process));
    await Promise.all(users.map((process) => process.stop(STOP_TIMEOUT_MS)));
    await Promise.all(holders.map((process) => process.stop(STOP_TIMEOUT_MS)));
    await this.#links?.close();
  }

  /**
   * Kills, freezes, thaws or starts zones or nodes. A single node leaves its server first, so that
   * the signal hits nothing else.
   *
   * @throws StoreError NOT_FOUND for an unknown zone or node; UNAVAILABLE when a process does not
   *   get ready.
   */
  async act(
    action: ControlAction,
    scope: 'zone' | 'node',
    names: readonly string[],
  ): Promise<readonly string[]> {
    const chosen = names.flatMap((name) => this.#named(scope, name));
    const hitsNode = scope === 'node' && (action === 'kill' || action === 'freeze');
    for (const process of chosen) {
      const isHitAlone = hitsNode && names.includes(process.node.nodeId);
      if (action === 'separate' || isHitAlone) await this.#separate(process);
      if (action === 'separate') await this.#waitReady([process]);
    }
    const runners = this.#runners(chosen);
    if (action === 'kill') await Promise.all(runners.map((process) => process.kill()));
    if (action === 'freeze') for (const process of runners) process.freeze();
    if (action === 'thaw') for (const process of runners) process.thaw();
    if (action === 'start') {
      await this.#startProcesses(chosen);
      await this.#waitReady(chosen.filter((process) => this.#runner(process).state !== 'frozen'));
    }
    return chosen.map(({ node }) => node.nodeId);
  }

  /** The name of a server stands for the nodes of its zone that have no process of their own. */
  #named(scope: 'zone' | 'node', name: string): readonly DevProcess[] {
    const server = this.#servers.find(({ process }) => process.node.nodeId === name)?.process;
    const named = this.#processes.filter(({ node, state }) => {
      if (scope === 'zone') return node.zone === name;
      return node.nodeId === name || (node.zone === server?.node.zone && state === 'stopped');
    });
    if (named.length === 0) throw new StoreError('NOT_FOUND', { [scope]: name });
    return named;
  }

  async #separate(process: DevProcess): Promise<void> {
    const server = this.#serverOf(process);
    if (server === undefined) return;
    await server.release(process);
    if (server.members.length === 0) await server.process.stop(STOP_TIMEOUT_MS);
    process.start();
    await process.waitLive(STOP_TIMEOUT_MS);
  }

  #serverOf(process: DevProcess): DevServer | undefined {
    return this.#servers.find(({ members }) => members.includes(process));
  }

  /** The process in which a node runs now. */
  #runner(process: DevProcess): DevProcess {
    return this.#serverOf(process)?.process ?? process;
  }

  #runners(processes: readonly DevProcess[]): readonly DevProcess[] {
    return [...new Set(processes.map((process) => this.#runner(process)))];
  }

  #allProcesses(): readonly DevProcess[] {
    return [...this.#servers.map(({ process }) => process), ...this.#processes];
  }

  /**
   * Adds a process to the region and starts it. Later starts of the region include it. A storage
   * node joins the cluster by itself. A metadata node waits for `azimuth metadata add` or
   * `replace`.
   *
   * @throws StoreError UNAVAILABLE when the region has links, has never been ready, or the process
   *   does not get ready.
   */
  async addNode(role: AddableRole, zone: string): Promise<readonly string[]> {
    if (this.#links !== null) {
      throw new StoreError('UNAVAILABLE', {
        reason: 'a cluster that runs with --links cannot get new nodes',
        hint: 'start it without --links',
      });
    }
    const { directory, clock } = this.#options;
    const node = await addRegionNode(directory, { role, zone }, clock);
    const ports = await assignPorts([node], this.#options);
    this.#follow({
      nodes: [...this.#plan.nodes, node],
      ports: new Map([...this.#plan.ports, ...ports]),
    });
    const process = this.#makeProcess(node);
    this.#processes = [...this.#processes, process];
    process.start();
    await this.#waitReady([process]);
    return [node.nodeId];
  }

  /**
   * Kills a process permanently. It never starts again, and its name is never reused. Its directory
   * and its entries in the cluster remain; the operator must remove those entries.
   *
   * @throws StoreError NOT_FOUND; INVALID_ARGUMENT for a role that cannot be removed.
   */
  async removeNode(name: string): Promise<readonly string[]> {
    const process = this.#processes.find(({ node }) => node.nodeId === name);
    if (process === undefined) throw new StoreError('NOT_FOUND', { node: name });
    if (!isDataRole(process.node.role))
      throw invalidArgument('only metadata and storage nodes can be removed');
    await this.#serverOf(process)?.release(process);
    removeRegionNode(this.#options.directory, name);
    this.#follow({ nodes: this.#plan.nodes.filter(({ nodeId }) => nodeId !== name) });
    this.#processes = this.#processes.filter((each) => each !== process);
    await process.kill();
    return [name];
  }

  /**
   * Starts the stopped processes, metadata nodes first. All other roles depend on them, and they
   * can elect a leader before the other processes compete for the processor. Nodes of one zone
   * that start together share its server.
   */
  async #startProcesses(processes: readonly DevProcess[]): Promise<void> {
    const isStopped = (process: DevProcess): boolean => this.#runner(process).state === 'stopped';
    for (const server of this.#servers.filter(({ process }) => isStopped(process))) {
      const { zone } = server.process.node;
      const members = processes.filter(
        (each) => isStopped(each) && each.node.zone === zone && each.node.isAdded !== true,
      );
      if (members.length > 1) server.start(members);
    }
    const stopped = processes.filter(isStopped);
    const metadata = stopped.filter(({ node }) => node.role === 'metadata');
    for (const process of metadata) process.start();
    await Promise.all(metadata.map((process) => process.waitLive(HEAD_START_MS)));
    if (this.#isStopping) return;
    for (const process of stopped) if (!metadata.includes(process)) process.start();
  }

  #follow(change: Partial<DevRegionPlan>): void {
    this.#plan = { ...this.#plan, ...change };
    writeConfigs(this.#plan);
  }

  /** @throws StoreError UNAVAILABLE when the region was started without links. */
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
    const nodes = this.#plan.nodes.map(({ nodeId }) => nodeId);
    const unknown = names.filter((name) => !nodes.includes(name));
    if (unknown.length > 0) throw new StoreError('NOT_FOUND', { node: unknown.join(', ') });
    for (const name of names) rewriteJson(faultsPath(this.#plan, name), faults, 0o600);
    return names;
  }

  describe(): RegionDocument {
    const { httpsPort, websitePort } = this.#options.doorPorts;
    return {
      name: this.name,
      endpoint: this.endpoint,
      console: this.#plan.gateway.consoleUrl ?? '',
      ...(httpsPort !== undefined && { httpsEndpoint: `https://${LOOPBACK}:${httpsPort}` }),
      ...(websitePort !== undefined && { websiteEndpoint: `http://${LOOPBACK}:${websitePort}` }),
      gateways: this.#gateways().map(({ node: { nodeId, zone } }) => ({
        zone,
        url: `http://${this.#plan.hostOf(nodeId)}:${requiredPort(this.#plan, nodeId, 'httpPort')}`,
      })),
      hasLinks: this.#links !== null,
      canDelayLinks: this.#links?.canDelay ?? false,
      hasFaults: this.#plan.withFaults,
      accessKey: this.#plan.accessKey,
      secretKey: this.#plan.secretKey,
      processes: this.#allProcesses().flatMap((process) => this.#describe(process)),
    };
  }

  #describe(process: DevProcess, { pid, state } = process): readonly ProcessDocument[] {
    if (pid === null || state === 'stopped') return [];
    const { role, zone, nodeId } = process.node;
    const rpcPort = this.#plan.ports.get(nodeId)?.['rpcPort'];
    const rpc = rpcPort === undefined ? {} : { rpc: `${this.#plan.hostOf(nodeId)}:${rpcPort}` };
    const members = this.#servers.find((server) => server.process === process)?.members;
    const nodes =
      members === undefined
        ? {}
        : { nodes: members.flatMap((each) => this.#describe(each, process)) };
    return [{ role, zone, pid, admin: process.adminUrl, ...rpc, node: nodeId, state, ...nodes }];
  }

  /** All processes, including stopped ones: alerts rely on targets that cannot be scraped. */
  prometheusTargets(): PrometheusTarget[] {
    return this.#processes.map(({ adminUrl, node: { zone, role, nodeId } }) => ({
      targets: [new URL(adminUrl).host],
      labels: { region: this.name, zone, role, node: nodeId },
    }));
  }

  #makeProcess(node: DevUnit): DevProcess {
    const directory = this.#plan.nodeDirectory(node.nodeId);
    return new DevProcess({
      ...this.#options,
      node,
      configFile: join(directory, 'config.json'),
      logFile: join(directory, 'log'),
      host: this.#plan.hostOf(node.nodeId),
      adminPort: requiredPort(this.#plan, node.nodeId, 'adminPort'),
      command: [
        ...(this.#links?.commandPrefixOf?.(node.nodeId) ?? []),
        ...[process.execPath, ...(NODE_FLAGS[node.role] ?? []), this.#options.main],
      ],
    });
  }

  #gateways(): DevProcess[] {
    return this.#processes.filter(({ node }) => node.role === 'gateway');
  }

  /** @throws StoreError UNAVAILABLE with the late processes and their reasons; CANCELLED. */
  async #waitReady(processes: readonly DevProcess[], signal?: AbortSignal): Promise<void> {
    const { clock, directory } = this.#options;
    const startedMs = clock.monotonicMs();
    const patience = new StartPatience(startedMs);
    const late: LateProcess[] = [];
    await Promise.all(
      this.#runners(processes).map(async (process) => {
        const waitsFor = await process.waitReady(patience, signal);
        if (waitsFor !== null) late.push({ nodeId: process.node.nodeId, waitsFor });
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
      logs: join(directory, 'NODE', 'log'),
    });
  }
}

/** Writes the configuration files that every process reads at its next start. */
function writeConfigs(plan: DevRegionPlan): void {
  const { rootKey } = plan;
  const admin = { ...sharedConfig(plan, ADMIN_NODE_ID, 'none'), rootKey, logLevel: 'silent' };
  const configs = [
    ...plan.nodes.map((node) => [node.nodeId, nodeConfig(plan, node)] as const),
    [ADMIN_NODE_ID, admin] as const,
  ];
  for (const [nodeId, config] of configs) {
    const directory = plan.nodeDirectory(nodeId);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    rewriteJson(join(directory, 'config.json'), config, 0o600);
  }
}

function serversOf({ plan, separatesRoles }: DevRegionOptions): readonly DevUnit[] {
  if (separatesRoles) return [];
  return zoneNames(plan.shape).map((zone) => ({ nodeId: `${zone}-server`, role: 'server', zone }));
}

function isDataRole(role: DevUnit['role']): boolean {
  return role === 'metadata' || role === 'storage';
}

async function assignPorts(
  nodes: readonly DevUnit[],
  { doorPorts, reservedPorts: reserved, random }: DevRegionOptions,
): Promise<Map<string, DevPorts>> {
  const namesOf = ({ role }: DevUnit) => portNames(role, Object.keys(doorPorts));
  const count = nodes.flatMap(namesOf).length;
  const free = await findFreePorts(count, { host: LOOPBACK, reserved, random });
  const portsOf = (node: DevUnit): DevPorts =>
    Object.fromEntries(namesOf(node).map((name) => [name, required(free.shift(), 'port')]));
  return new Map(nodes.map((node) => [node.nodeId, portsOf(node)]));
}
