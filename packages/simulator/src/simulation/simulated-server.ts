import { runCommand } from '@azimuth/cli';
import { isBug } from '@azimuth/common';
import { runServer } from '@azimuth/server';

import type { CommandResult, InspectedFile, Region, Server, Settings } from '../deployment';
import { Machine } from '../host/machine';
import type { World } from '../host/machine';
import type { SimulatedProcess } from '../host/scheduler';

export interface ServerSpec {
  readonly region: Region;
  readonly name: string;
  readonly zone: string;
  readonly address: string;
  readonly diskCount: number;
  readonly settings: Settings;
}

const RESTART_DELAY_MS = 2_000;
/** The shutdown timeout, the same as a real server's. */
const STOP_TIMEOUT_MS = 60_000;
/** The environment of CLI commands run on a server: each variable and the setting it copies. */
const VARIABLES = {
  AZIMUTH_NAME: 'name',
  AZIMUTH_ZONE: 'zone',
  AZIMUTH_HOST: 'host',
  AZIMUTH_DISKS: 'disks',
  AZIMUTH_CLUSTER_SECRET: 'clusterSecret',
  AZIMUTH_ROOT_KEY: 'rootKey',
  AZIMUTH_ACCESS_KEY: 'accessKey',
  AZIMUTH_SECRET_KEY: 'secretKey',
};

/** Runs the real server code (`runServer`) on a simulated machine. */
export class SimulatedServer implements Server {
  readonly name: string;
  readonly zone: string;
  readonly region: Region;
  readonly endpoint: string;
  readonly dataDirectory = '/var/lib/azimuth';
  diskPaths: readonly string[] = [];
  readonly scratchDirectory = '/scratch';
  readonly machine: Machine;
  settings: Settings;
  isStarted = false;
  process: SimulatedProcess | null = null;
  #service: Awaited<ReturnType<typeof runServer>> | null = null;
  #mountedDiskCount = 0;
  readonly #world: World;

  constructor(world: World, { region, name, zone, address, diskCount, settings }: ServerSpec) {
    this.#world = world;
    this.name = name;
    this.zone = zone;
    this.region = region;
    this.endpoint = `http://${address}:9000`;
    this.machine = new Machine(world, address);
    for (const path of [...this.directories, this.scratchDirectory]) this.machine.files.mount(path);
    this.settings = { ...settings, name, zone, host: address, data: this.dataDirectory };
    while (this.diskPaths.length < diskCount) this.addDisk();
  }

  /** The data directory and the disks. Each is a volume of its own. */
  get directories(): readonly string[] {
    return [this.dataDirectory, ...this.diskPaths];
  }

  start(): void {
    this.isStarted = true;
    if (this.process !== null) return;
    const { scheduler, recorder } = this.#world;
    const { process, host } = this.machine.spawn(this.name);
    this.process = process;
    process.onExit(() => {
      [this.process, this.#service] = [null, null];
      scheduler.at(scheduler.nowMs + RESTART_DELAY_MS, () => {
        if (this.isStarted) this.start();
      });
    });
    recorder.note(this.name, 'starts');
    process.post(1, () => {
      runServer({ flags: this.settings, env: {} }, host).then(
        (service) => {
          if (process.isAlive) this.#service = service;
        },
        (error: unknown) => endProcess(this.#world, process, 'start failed', error),
      );
    });
  }

  isReady(): Promise<boolean> {
    return Promise.resolve(
      this.process?.isStalled === false && this.#service?.whyNotReady() === null,
    );
  }

  async stop(): Promise<void> {
    this.isStarted = false;
    const { process } = this;
    if (process === null) return;
    const { scheduler } = this.#world;
    process.post(0, () => {
      (this.#service?.close() ?? Promise.resolve()).then(
        () => process.kill(),
        (error: unknown) => endProcess(this.#world, process, 'close failed', error),
      );
    });
    scheduler.at(scheduler.nowMs + STOP_TIMEOUT_MS, () =>
      endProcess(this.#world, process, 'close timed out', ''),
    );
    await this.#exitOf(process);
  }

  kill(): Promise<void> {
    this.isStarted = false;
    this.process?.kill();
    return Promise.resolve();
  }

  /** Cuts the power until the next `start`. */
  losePower(): void {
    this.isStarted = false;
    this.machine.losePower();
  }

  stall(): () => void {
    const { process } = this;
    process?.stall();
    return () => process?.resume();
  }

  async command(args: readonly string[], env = {}): Promise<CommandResult> {
    const { process, host } = this.machine.spawn(`${this.name} cli`);
    const result = { exitCode: null as number | null, stdout: '', stderr: '' };
    const variables = Object.entries(VARIABLES)
      .filter(([, setting]) => this.settings[setting] !== undefined)
      .map(([variable, setting]) => [variable, String(this.settings[setting])] as const);
    process.post(1, () => {
      void runCommand(args, {
        host,
        env: { ...Object.fromEntries(variables), ...env },
        stdout: (text) => void (result.stdout += text),
        stderr: (text) => void (result.stderr += text),
      }).then((exitCode) => {
        result.exitCode = exitCode;
        process.kill();
      });
    });
    await this.#exitOf(process);
    return result;
  }

  addDisk(): void {
    const path = `/srv/disk${(this.#mountedDiskCount += 1)}`;
    this.machine.files.mount(path);
    this.diskPaths = [...this.diskPaths, path];
    this.settings = { ...this.settings, disks: this.diskPaths };
  }

  removeDisk(path: string): void {
    this.diskPaths = this.diskPaths.filter((each) => each !== path);
    this.settings = { ...this.settings, disks: this.diskPaths };
  }

  wipe(directories = this.directories): void {
    for (const path of directories) this.machine.files.wipe(path);
  }

  snapshot(directories = this.directories): () => void {
    const { files } = this.machine;
    const copies = directories.map((path) => ({ path, tree: files.copy(path) }));
    return () => copies.forEach(({ path, tree }) => files.restore(path, tree));
  }

  filesBelow(directory: string): readonly InspectedFile[] {
    const { files } = this.machine;
    return files.paths(directory).map((path) => ({
      path,
      sizeBytes: files.file(path).content.sizeBytes,
      read: () => files.read(path),
    }));
  }

  /** Resolves after the exit, in a new event, so the caller does not run as the dead process. */
  #exitOf(process: SimulatedProcess): Promise<void> {
    const { scheduler } = this.#world;
    return new Promise((resolve) => process.onExit(() => scheduler.at(scheduler.nowMs, resolve)));
  }
}

/** Kills a process after a fatal error, as a real server would exit. A bug also fails the run. */
function endProcess(
  { recorder }: World,
  process: SimulatedProcess,
  what: string,
  error: unknown,
): void {
  if (!process.isAlive) return;
  recorder.note(process.name, `FATAL ${what} ${String(error)}`);
  recorder.cover(`fatal: ${what}`);
  if (isBug(error)) recorder.crash('a server', error);
  process.kill();
}
