import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { environmentName, sendHttp } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import type { CommandResult, InspectedFile, Region, Server, Settings } from '../deployment';
import { filesBelow, processesOfGroup, signal } from './operating-system';

export const LOOPBACK = '127.0.0.1';
/** The ports to reserve for each server: six that it always has, and one for HTTPS. */
export const PORTS_PER_SERVER = 7;
const ADMIN_PORT_OFFSET = 4;
const HTTPS_PORT_OFFSET = 6;
const RESTART_DELAY_MS = 1_000;
/** Time from SIGTERM to SIGKILL. A server exits by itself within 65 s. */
const STOP_GRACE_MS = 70_000;
const PROBE_TIMEOUT_MS = 5_000;
const COMMAND_TIMEOUT_MS = 600_000;
const EXIT_POLL_MS = 20;

export interface ProcessServerOptions {
  readonly name: string;
  readonly zone: string;
  readonly region: Region & { readonly addresses: readonly string[] };
  /** The path of the `azimuth` script. It runs on the Node.js of this process. */
  readonly program: string;
  /** The directory for all files of the machine, including `server.log`. */
  readonly directory: string;
  readonly port: number;
  readonly diskCount: number;
  readonly settings: Settings;
  readonly caFile: string;
  /** Called when the server exits although nobody has stopped it. */
  readonly onCrash: (server: ProcessServer, status: string) => void;
}

/** A real `azimuth server` on loopback, in a process group so that signals reach its workers. */
export class ProcessServer implements Server {
  readonly name: string;
  readonly zone: string;
  readonly region: Region;
  readonly port: number;
  readonly endpoint: string;
  readonly dataDirectory: string;
  diskPaths: readonly string[] = [];
  readonly scratchDirectory: string;
  readonly logFile: string;
  settings: Settings;
  isStarted = false;
  /** The main process's id, which is also the process group id; null while stopped. */
  pid: number | null = null;
  readonly #options: ProcessServerOptions;
  #exited: Promise<void> = Promise.resolve();
  #isExitExpected = false;

  constructor(options: ProcessServerOptions) {
    const { directory, diskCount, port } = options;
    this.#options = options;
    this.name = options.name;
    this.zone = options.zone;
    this.region = options.region;
    this.settings = options.settings;
    this.port = port;
    this.endpoint = `https://${LOOPBACK}:${port + HTTPS_PORT_OFFSET}`;
    this.dataDirectory = join(directory, 'data');
    this.scratchDirectory = join(directory, 'scratch');
    this.logFile = join(directory, 'server.log');
    mkdirSync(this.scratchDirectory, { recursive: true });
    this.wipe();
    while (this.diskPaths.length < diskCount) this.addDisk();
  }

  get directories(): readonly string[] {
    return [this.dataDirectory, ...this.diskPaths];
  }

  start(): void {
    this.isStarted = true;
    if (this.pid === null) this.#exited = this.#supervise();
  }

  async isReady(): Promise<boolean> {
    const url = `http://${LOOPBACK}:${this.port + ADMIN_PORT_OFFSET}/readyz`;
    const options = { ...systemHost, timeoutMs: PROBE_TIMEOUT_MS };
    return (await sendHttp(url, options).catch(() => null))?.status === 200;
  }

  async stop(): Promise<void> {
    [this.isStarted, this.#isExitExpected] = [false, true];
    if (this.pid !== null) signal(this.pid, 'SIGTERM');
    const cancel = systemHost.clock.schedule(STOP_GRACE_MS, () => this.#signalGroup('SIGKILL'));
    await this.#exited;
    cancel();
  }

  kill(): Promise<void> {
    [this.isStarted, this.#isExitExpected] = [false, true];
    this.#signalGroup('SIGKILL');
    return this.#exited;
  }

  stall(): () => void {
    this.#signalGroup('SIGSTOP');
    return () => this.#signalGroup('SIGCONT');
  }

  command(args: readonly string[], env = {}): Promise<CommandResult> {
    const options = { env: { ...this.#environment(), ...env }, timeout: COMMAND_TIMEOUT_MS };
    return new Promise((resolve) => {
      const all = [this.#options.program, ...args];
      const child = execFile(process.execPath, all, options, (_, stdout, stderr) =>
        resolve({ exitCode: child.exitCode, stdout, stderr }),
      );
    });
  }

  addDisk(): void {
    this.diskPaths = [...this.diskPaths, mkdtempSync(join(this.#options.directory, 'disk-'))];
  }

  removeDisk(path: string): void {
    this.diskPaths = this.diskPaths.filter((each) => each !== path);
    rmSync(path, { recursive: true });
  }

  wipe(directories = this.directories): void {
    for (const directory of directories) {
      rmSync(directory, { recursive: true, force: true });
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
  }

  snapshot(directories = this.directories): () => void {
    const copy = mkdtempSync(join(this.scratchDirectory, 'snapshot-'));
    for (const each of directories) cpSync(each, join(copy, each), { recursive: true });
    return () => {
      this.wipe(directories);
      for (const each of directories) cpSync(join(copy, each), each, { recursive: true });
      rmSync(copy, { recursive: true });
    };
  }

  filesBelow(directory: string): readonly InspectedFile[] {
    return filesBelow(directory);
  }

  /** Runs the server once. As under systemd, no worker outlives the main process. */
  async #supervise(): Promise<void> {
    const { clock } = systemHost;
    const log = openSync(this.logFile, 'a');
    const child = spawn(process.execPath, [this.#options.program, 'server', '--exit-with-parent'], {
      env: this.#environment(),
      stdio: ['pipe', log, log],
      detached: true,
    });
    closeSync(log);
    this.pid = child.pid ?? null;
    this.#isExitExpected = false;
    await once(child, 'exit');
    this.#reportExit(String(child.signalCode ?? child.exitCode));
    this.#signalGroup('SIGKILL');
    while (processesOfGroup(this.pid).length > 0) await clock.sleep(EXIT_POLL_MS);
    this.pid = null;
    clock.schedule(RESTART_DELAY_MS, () => {
      if (this.isStarted) this.start();
    });
  }

  #reportExit(status: string): void {
    if (!this.#isExitExpected) this.#options.onCrash(this, status);
  }

  #signalGroup(name: NodeJS.Signals): void {
    if (this.pid !== null) signal(-this.pid, name);
  }

  #environment(): Record<string, string> {
    const { name, zone, region, port, caFile } = this.#options;
    const settings = {
      ...this.settings,
      ...{ name, zone, data: this.dataDirectory, disks: this.diskPaths },
      ...{ host: LOOPBACK, port, httpsPort: port + HTTPS_PORT_OFFSET, join: region.addresses },
    };
    const variables = Object.entries(settings).map(
      ([key, value]) => [environmentName(key), variableOf(value)] as const,
    );
    return { ...Object.fromEntries(variables), NODE_EXTRA_CA_CERTS: caFile };
  }
}

function variableOf(value: unknown): string {
  if (Array.isArray(value)) return value.join();
  return typeof value === 'string' ? value : JSON.stringify(value);
}
