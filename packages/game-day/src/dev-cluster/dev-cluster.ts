import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

import {
  counted,
  isPortFree,
  ReserveFile,
  StoreError,
  systemFiles,
  systemNetwork,
} from '@azimuth/common';

import { clusterDocumentPath, readLastDocument, writeJsonAtomically } from './cluster-document';
import type { ClusterDocument } from './cluster-document';
import { openControlSocket } from './control-socket';
import type { ControlRequest } from './control-socket';
import { ensureServerCertificate } from './dev-certificate';
import {
  LOOPBACK,
  PORT_OFFSETS,
  REGION_PORT_STEP,
  regionName,
  replicationNodes,
} from './dev-layout';
import type { DevRegionPlan, DevShape, EndpointPorts } from './dev-layout';
import { signalServer } from './dev-process';
import type { DevProcess } from './dev-process';
import { DevRegion } from './dev-region';
import type { DevRegionOptions } from './dev-region';
import { nodesOf, openRegionState } from './dev-state';
import { openFailoverProxy } from './failover-proxy';
import { openGameDayPort } from './game-day-port';
import type { ZoneOrder } from './game-day-port';
import { removeAbandonedNetns } from './links/netns-links';
import { chooseLinks } from './links/open-links';
import type { LinkChoice, LinkKind } from './links/open-links';
import { processStart } from './process-start';
import type { RootCredentials } from './root-credentials';
import type { TcpProxy } from './tcp-proxy';

const LEFTOVER_TIMEOUT_MS = 5_000;
const LEFTOVER_POLL_MS = 50;
const ORDER_DELAY_MS = 200;
/** Disk space that `azimuth dev` reserves for the small files that it writes at startup. */
const RESERVE_BYTES = 1024 * 1024;
const PORT_FLAGS = {
  httpPort: '--port',
  consolePort: '--console-port',
  httpsPort: '--https-port',
  websitePort: '--website-port',
};
const NETNS_NOTE = 'the links connect network namespaces, one for each node';

export interface DevClusterOptions
  extends
    Pick<
      DevRegionPlan,
      'bulkMode' | 'logLevel' | 'workersOf' | 'directory' | 'overrides' | 'withFaults' | 'gateway'
    >,
    Pick<DevRegionOptions, 'runTool' | 'separatesRoles' | 'main' | 'env' | 'clock' | 'random'> {
  /** Ports of the first region. Each further region adds `REGION_PORT_STEP`. */
  readonly port: number;
  readonly consolePort?: number;
  readonly httpsPort?: number;
  readonly websitePort?: number;
  readonly regions: number;
  readonly shape: Partial<DevShape>;
  readonly credentials: Partial<RootCredentials>;
  /** How link faults are injected. Default: direct links, which cannot be cut or slowed. */
  readonly links?: LinkKind;
  readonly print: (line: string) => void;
}

/**
 * The launcher of a development cluster. It starts all processes, lists them in `cluster.json` and
 * serves the control socket. It does not restart crashed processes. It reserves disk space for its
 * own files, so that it can run and restart on a full disk.
 */
export class DevCluster {
  readonly regions: DevRegion[] = [];
  readonly #options: DevClusterOptions;
  readonly #directory: string;
  readonly #abort = new AbortController();
  #control: { close(): void } | null = null;
  #gameDay: { readonly url: string; close(): void } | null = null;
  readonly #reserve: ReserveFile;
  #failoverProxy: TcpProxy | null = null;
  #isReady = false;
  #isGone = false;
  #stopping: Promise<void> | null = null;

  constructor(options: DevClusterOptions) {
    this.#options = options;
    this.#directory = resolve(options.directory);
    this.#reserve = new ReserveFile(systemFiles, join(this.#directory, 'reserve'));
  }

  /** S3 endpoint of the region that takes writes. Null with one region. */
  get activeEndpoint(): string | null {
    const { regions } = this.#options;
    return regions === 1 ? null : `http://${LOOPBACK}:${this.#activePort}`;
  }

  /** The port of the proxy that forwards S3 requests to whichever region takes writes. */
  get #activePort(): number {
    const { port, regions } = this.#options;
    return port + regions * REGION_PORT_STEP;
  }

  /**
   * Starts the cluster and resolves when all of it is ready. On an error, stops everything.
   *
   * @throws StoreError ALREADY_EXISTS when a cluster runs there, UNAVAILABLE when a port is taken
   *   or a process does not get ready, INVALID_ARGUMENT.
   */
  async start(): Promise<void> {
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    this.#control = await openControlSocket(this.#directory, (request) => this.#act(request));
    try {
      this.#reserve.release();
      await this.#removeLeftovers();
      const links = await this.#chooseLinks();
      // Gateways send fault requests to this loopback port, which a network namespace cannot reach.
      if (links.kind !== 'netns')
        this.#gameDay = await openGameDayPort(this.#options.random, (order) => this.#accept(order));
      for (let i = 0; i < this.#options.regions; i += 1) await this.#prepareRegion(i, links);
      this.#writeDocument();
      await Promise.all(this.regions.map((region) => region.start(this.#abort.signal)));
      if (this.#abort.signal.aborted) throw new StoreError('CANCELLED');
      await this.#openFailoverProxy();
      this.#isReady = true;
      this.#writeDocument();
      this.#reserve.fill(RESERVE_BYTES);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Makes the gateways reload identities and certificates. */
  reload(): void {
    for (const region of this.regions) region.reload();
  }

  /** Stops all processes and keeps the data. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #openFailoverProxy(): Promise<void> {
    if (this.activeEndpoint === null) return;
    const listen = { host: LOOPBACK, port: this.#activePort };
    const regions = this.regions.map(({ failoverTarget }) => failoverTarget);
    this.#failoverProxy = await openFailoverProxy(listen, regions, this.#options.clock);
  }

  async #stopAll(): Promise<void> {
    this.#abort.abort();
    this.#failoverProxy?.close();
    this.#gameDay?.close();
    this.#isReady = false;
    if (this.regions.length > 0) this.#writeDocument();
    await Promise.all(this.regions.map((region) => region.stop()));
    this.#isGone = true;
    rmSync(clusterDocumentPath(this.#directory), { force: true });
    this.#control?.close();
  }

  async #chooseLinks(): Promise<LinkChoice> {
    const { links = null, runTool, print } = this.#options;
    const launcherPid = process.pid;
    const choice = await chooseLinks(links, { runTool, launcherPid });
    if (choice.kind === 'none') return choice;
    print(choice.kind === 'proxy' ? `the links are proxies: ${choice.because}` : NETNS_NOTE);
    if (choice.kind === 'netns') {
      const isAlive = (pid: number): boolean => pid !== launcherPid && existsSync(`/proc/${pid}`);
      await removeAbandonedNetns(runTool, isAlive);
    }
    return choice;
  }

  async #prepareRegion(index: number, links: LinkChoice): Promise<void> {
    const { regions, shape, credentials, gateway, clock, random } = this.#options;
    const endpointPorts = this.#endpointPorts(index);
    for (const [name, port] of Object.entries(endpointPorts)) {
      await requireFreePort(port, PORT_FLAGS[name as keyof EndpointPorts]);
    }
    const names = Array.from({ length: regions }, (_, i) => regionName(i));
    const name = regionName(index);
    const directory = join(this.#directory, name);
    const requested = { shape, credentials: this.regions[0]?.describe() ?? credentials };
    // With one network namespace per node, each node must run in a separate process.
    const separatesRoles = this.#options.separatesRoles || links.kind === 'netns';
    const state = openRegionState(directory, { ...requested, separatesRoles }, random);
    const isIssued =
      endpointPorts.httpsPort !== undefined && gateway.httpsCertificate === undefined;
    const allEndpointPorts = names.flatMap((_, i) => Object.values(this.#endpointPorts(i)));
    const region = await DevRegion.prepare({
      ...this.#options,
      plan: {
        ...this.#options,
        ...state,
        nodes: [...nodesOf(state), ...(regions > 1 ? replicationNodes(state.shape) : [])],
        name,
        directory,
        endpointPorts,
        otherRegions: names.filter((other) => other !== name),
        gateway: {
          ...gateway,
          ...this.#urlsOf(name, endpointPorts),
          ...(isIssued && (await ensureServerCertificate(directory, clock))),
        },
      },
      links,
      separatesRoles,
      reservedPorts: new Set([...allEndpointPorts, this.#activePort]),
      onCrash: (process, how) => this.#printCrash(process, how),
      onChange: () => this.#writeDocument(),
    });
    this.regions.push(region);
  }

  #urlsOf(region: string, { httpPort, httpsPort, consolePort }: EndpointPorts) {
    const host = `${httpsPort === undefined ? 'http' : 'https'}://${LOOPBACK}`;
    return {
      consoleUrl: `${host}:${consolePort}`,
      publicUrl: `${host}:${httpsPort ?? httpPort}`,
      ...(this.#gameDay && { gameDayUrl: `${this.#gameDay.url}/${region}` }),
    };
  }

  /** Schedules the console's request to kill or start a zone, or returns why it is refused. */
  #accept({ region, action, zone }: ZoneOrder): string | null {
    const document = this.regions.find(({ name }) => name === region)?.describe();
    if (document?.gateways.some((gateway) => gateway.zone === zone) !== true)
      return `there is no zone ${zone}`;
    if (action === 'kill' && document.processes.every((each) => each.zone === zone))
      return 'this is the last zone that runs, and the console needs one';
    const { clock, print } = this.#options;
    clock.schedule(ORDER_DELAY_MS, () => {
      if (this.#abort.signal.aborted) return;
      this.#act({ region, action, scope: 'zone', names: [zone] }).catch((error: unknown) =>
        print(`cannot ${action} zone ${zone}: ${String(error)}`),
      );
    });
    return null;
  }

  #endpointPorts(index: number): EndpointPorts {
    const {
      port,
      httpsPort,
      websitePort,
      consolePort = port + PORT_OFFSETS.consolePort,
    } = this.#options;
    const step = index * REGION_PORT_STEP;
    return {
      httpPort: port + step,
      consolePort: consolePort + step,
      ...(httpsPort !== undefined && { httpsPort: httpsPort + step }),
      ...(websitePort !== undefined && { websitePort: websitePort + step }),
    };
  }

  async #act(request: ControlRequest): Promise<readonly string[]> {
    if (request.action === 'ping') return [];
    const { region: name = null } = request;
    const region =
      name === null ? this.regions[0] : this.regions.find((candidate) => candidate.name === name);
    if (region === undefined)
      throw new StoreError('NOT_FOUND', {
        region: name ?? 'none',
        hint: 'see the regions in cluster.json',
      });
    const announce = (text: string): void => this.#options.print(`${text} (${region.name})`);
    switch (request.action) {
      case 'set-links':
        announce(`links ${request.rules.map(({ from, to }) => `${from}->${to}`).join(' ')}`);
        await region.setLinks(request.rules);
        return [];
      case 'heal-links':
        announce('repair all links');
        await region.requireLinks().heal();
        return [];
      case 'set-faults':
        announce(`faults of ${request.names.join(' ')}: ${JSON.stringify(request.faults)}`);
        return region.setFaults(request.names, request.faults);
      case 'add-node':
        announce(`add a ${request.role} node in zone ${request.zone}`);
        return region.addNode(request.role, request.zone);
      case 'remove-node':
        announce(`remove ${request.name}`);
        return region.removeNode(request.name);
      default:
        announce(`${request.action} ${request.scope} ${request.names.join(' ')}`);
        return region.act(request.action, request.scope, request.names);
    }
  }

  #writeDocument(): void {
    if (this.#isGone) return;
    const launcherStart = processStart(process.pid);
    const document: ClusterDocument = {
      ready: this.#isReady && this.regions.every(({ isReady }) => isReady),
      launcherPid: process.pid,
      ...(launcherStart === null ? {} : { launcherStart }),
      console: this.regions[0]?.describe().console,
      regions: this.regions.map((region) => region.describe()),
      ...(this.activeEndpoint === null ? {} : { activeEndpoint: this.activeEndpoint }),
    };
    this.#write(clusterDocumentPath(this.#directory), document, 0o600);
    const targets = this.regions.flatMap((region) => region.prometheusTargets());
    this.#write(join(this.#directory, 'prometheus-targets.json'), targets, 0o644);
  }

  /** Writes a status file for other programs. Tolerates failure: the next change rewrites it. */
  #write(path: string, value: unknown, mode: number): void {
    try {
      writeJsonAtomically(path, value, mode);
    } catch (error) {
      if (this.#reserve.heldBytes === 0) {
        this.#options.print(`cannot write ${path}: ${String(error)}`);
        return;
      }
      this.#reserve.release();
      this.#write(path, value, mode);
      this.#reserve.fill(RESERVE_BYTES);
    }
  }

  #printCrash({ name, logFile }: DevProcess, how: string): void {
    this.#options.print(`${name} exited unexpectedly (${how}); the last lines of ${logFile}:`);
    const lines = existsSync(logFile) ? readFileSync(logFile, 'utf8').trimEnd().split('\n') : [];
    for (const line of lines.slice(-5)) this.#options.print(`  ${line.slice(0, 500)}`);
  }

  /**
   * Waits for the processes of this cluster's previous run to exit, and kills them after a timeout.
   * Two processes must never use the same data directory.
   */
  async #removeLeftovers(): Promise<void> {
    if (!existsSync(clusterDocumentPath(this.#directory))) return;
    const { regions } = readLastDocument(this.#directory);
    const { clock, print } = this.#options;
    const deadlineMs = clock.monotonicMs() + LEFTOVER_TIMEOUT_MS;
    let alive = regions.flatMap(({ processes }) => processes.map(({ pid }) => pid));
    while ((alive = alive.filter((pid) => this.#isOurs(pid))).length > 0) {
      if (clock.monotonicMs() > deadlineMs) {
        print(`killing ${counted(alive.length, 'process', 'processes')} of the previous run`);
        for (const pid of alive) signalServer(pid, 'SIGKILL');
      }
      await clock.sleep(LEFTOVER_POLL_MS);
    }
  }

  /** True when `pid` runs with a settings file of this cluster, which rules out PID reuse. */
  #isOurs(pid: number): boolean {
    try {
      const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      return args.some((arg) => arg.startsWith(`${this.#directory}/`));
    } catch {
      return false;
    }
  }
}

async function requireFreePort(port: number, flag: string): Promise<void> {
  if (await isPortFree(systemNetwork, LOOPBACK, port)) return;
  throw new StoreError('UNAVAILABLE', {
    reason: `port ${port} is in use`,
    hint: `choose another port with ${flag}`,
  });
}
