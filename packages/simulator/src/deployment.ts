import type { Host } from '@azimuth/runtime';

/** Settings of `azimuth server`, by their names in a settings file. */
export type Settings = Readonly<Record<string, unknown>>;

/** The shape of a deployment at its start. */
export interface Topology {
  /** One or two regions, each with the zone of each of its one to six servers. */
  readonly regions: readonly { readonly name: string; readonly zones: readonly string[] }[];
  readonly disksPerServer: number;
  readonly settings: Settings;
}

/** True when a region starts with three zones, and so must survive the loss of one. */
export function hasThreeZones({ regions }: Topology): boolean {
  return regions.some(({ zones }) => new Set(zones).size >= 3);
}

/** The system under test, simulated or real, as actions and checkers see it. */
export interface Deployment {
  readonly regions: readonly Region[];
  /** The machine of the clients. Its clock is right, and it reaches every running server. */
  readonly client: Host;
  /** The CA certificate of the S3 endpoints; absent when they use plain HTTP. */
  readonly caPem?: string;
  /** Total time that a server or the clients have waited for a CPU. Absent in simulation. */
  starvedMs?(): number;
}

export interface Region {
  readonly name: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** The region's current servers, without those that were removed. */
  readonly servers: readonly Server[];
  /** Provisions an empty machine. It joins the cluster when it is started. */
  addServer(zone: string): Server;
  /** Kills a server, and takes its machine away. */
  removeServer(server: Server): Promise<void>;
}

/** The outcome of a command line. The exit code is null when the process was killed. */
export interface CommandResult {
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A machine with `azimuth server`, under a supervisor that restarts it when it exits by itself. */
export interface Server {
  readonly name: string;
  readonly zone: string;
  readonly region: Region;
  /** The URL of S3 and the admin API. */
  readonly endpoint: string;
  readonly dataDirectory: string;
  readonly diskPaths: readonly string[];
  /** A directory on the machine that no fault and no wipe touches, for example for backups. */
  readonly scratchDirectory: string;
  /** The settings of the next startup. */
  settings: Settings;
  /** True from `start` until `stop` or `kill`. */
  readonly isStarted: boolean;
  /** Starts the process, unless it is started. Does not wait until the server is ready. */
  start(): void;
  /** True when `/readyz` would succeed. */
  isReady(): Promise<boolean>;
  /** SIGTERM, and SIGKILL after a grace period. Resolves when the process has exited. */
  stop(): Promise<void>;
  kill(): Promise<void>;
  /** Freezes the server with SIGSTOP. Returns the function that sends SIGCONT. */
  stall(): () => void;
  /** Runs `azimuth ARGS` on the machine, with the server's settings in its environment. */
  command(args: readonly string[], env?: Readonly<Record<string, string>>): Promise<CommandResult>;
  /** Mounts an empty disk, which the next startup uses. */
  addDisk(): void;
  /** Takes a disk out of a stopped server. */
  removeDisk(path: string): void;
  /** Empties directories of a stopped server. Default: the data directory and all disks. */
  wipe(directories?: readonly string[]): void;
  /** Copies a stopped server's directories, by default all. Returns the rollback function. */
  snapshot(directories?: readonly string[]): () => void;
  /** The files below a directory, for checks that must not trust the server. */
  filesBelow(directory: string): readonly InspectedFile[];
}

/** A file as a checker sees it, unaffected by injected errors and delays. */
export interface InspectedFile {
  readonly path: string;
  readonly sizeBytes: number;
  read(): Buffer;
}
