import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { ClusterStatus, Explanation } from '@azimuth/admin';
import { runCommand } from '@azimuth/cli';
import { required, systemClock } from '@azimuth/common';
import { liveNodes, readClusterDocument, REGION_PORT_STEP, sendControl } from '@azimuth/game-day';
import type { ControlAction, RegionDocument } from '@azimuth/game-day';
import { systemHost } from '@azimuth/runtime';

import { freePort } from './free-port';

/** The built command line program. The path is correct from both `src/` and `dist/`. */
export const PROGRAM = join(__dirname, '..', '..', 'cli', 'bin', 'azimuth.js');
const START_TIMEOUT_MS = 150_000;
const STOP_TIMEOUT_MS = 25_000;
const POLL_MS = 100;
const STATUS_POLL_MS = 250;
const OUTPUT_CHARACTERS_MAX = 20_000;
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024;

/** What `azimuth status --json` prints. */
export type DevStatus = ClusterStatus;

/** A cluster of real processes. Its members are plain properties, so it can be spread. */
export type DevCluster = Readonly<ReturnType<typeof describeCluster>>;

export interface DevClusterStart {
  /** The cluster's directory. Default: a new one, which `stop` removes. */
  readonly directory?: string;
  /** Path of the `azimuth` script to run. Default: the one built in this repository. */
  readonly program?: string;
  /** The S3 port. Default: a free one. */
  readonly port?: number;
  readonly args?: readonly string[];
}

const ownDirectories = new Set<string>();
const launchers = new Set<ChildProcess>();

// No process must survive the test run. At a normal exit we kill the process groups here. If we are
// killed with `kill -9`, each launcher exits when its standard input ends.
process.on('exit', () => {
  for (const launcher of launchers) killGroup(launcher);
});

/** Runs `azimuth dev` and resolves when the cluster is ready. Needs a build. */
export async function startDevCluster(options: DevClusterStart = {}): Promise<DevCluster> {
  const directory = options.directory ?? mkdtempSync(join(tmpdir(), 'azimuth-cluster-'));
  if (options.directory === undefined) ownDirectories.add(directory);
  const port = options.port ?? (await freePort(2 * REGION_PORT_STEP));
  const args = ['dev', '--data', directory, '--port', `${port}`, '--exit-with-parent'];
  const command = [options.program ?? PROGRAM, ...args, ...(options.args ?? [])];
  // Use a separate process group, so that all its processes can be killed at once.
  const launcher = spawn(process.execPath, command, { detached: true });
  launchers.add(launcher);
  const ended = new Promise<void>((resolve) => {
    launcher.once('exit', () => {
      launchers.delete(launcher);
      resolve();
    });
  });
  const output = collectOutput(launcher);
  await waitReady(directory, launcher, output);
  return describeCluster(directory, launcher, ended);
}

function describeCluster(directory: string, launcher: ChildProcess, ended: Promise<void>) {
  const read = (): RegionDocument => required(readClusterDocument(directory).regions[0], 'region');
  const { name: region, endpoint, accessKey, secretKey, gateways } = read();
  // Does the same as `azimuth dev zone|node ACTION`, but without a new process, which needs half a
  // second to load. So the action starts immediately, and tests can measure time from this call.
  const actOn =
    (scope: 'zone' | 'node') =>
    async (action: ControlAction, ...names: string[]): Promise<void> => {
      await sendControl(directory, { action, scope, names });
    };
  const azimuth = (...args: string[]) => runProgram([...args, '--data', directory]);
  return {
    directory,
    endpoint,
    region,
    accessKey,
    secretKey,
    gateways,
    processes: () => read().processes,
    nodes: () => liveNodes(read()),
    zone: actOn('zone'),
    node: actOn('node'),
    /** Runs `azimuth ARGS --data DIR` and returns its output. Rejects if the command fails. */
    azimuth,
    status: () => readStatus(directory),
    explain: async (bucket: string, key: string) =>
      JSON.parse(await azimuth('explain', `s3://${bucket}/${key}`, '--json')) as Explanation,
    /** The directory of a server, or of a storage node, whose disk is the subdirectory `disk-1`. */
    nodeDirectory: (nodeId: string) => join(directory, region, nodeId),
    /** Resolves when all data has full redundancy. Rejects after `timeoutMs` with the status. */
    waitUntilProtected: (timeoutMs: number) => waitUntilProtected(directory, timeoutMs),
    /** Kills the launcher and all processes at once with `kill -9`. Keeps the directory. */
    killEverything: async (): Promise<void> => {
      const pids = read().processes.map(({ pid }) => pid);
      killGroup(launcher);
      await ended;
      await waitUntil(() => !pids.some(isAlive), STOP_TIMEOUT_MS, 'processes to end');
    },
    /** Stops all processes. Removes the directory if the harness created it. May run twice. */
    stop: async (): Promise<void> => {
      if (launchers.has(launcher)) {
        launcher.kill('SIGTERM');
        const timer = setTimeout(() => killGroup(launcher), STOP_TIMEOUT_MS);
        await ended;
        clearTimeout(timer);
      }
      if (ownDirectories.has(directory)) rmSync(directory, { recursive: true, force: true });
    },
  };
}

async function waitReady(
  directory: string,
  launcher: ChildProcess,
  output: () => string,
): Promise<void> {
  const isReady = (): boolean => {
    if (launcher.exitCode !== null || launcher.signalCode !== null) {
      throw new Error(`azimuth dev exited before it was ready:\n${output()}`);
    }
    try {
      const { ready, launcherPid } = readClusterDocument(directory);
      // Compare pids, because the file just read may be left over from a killed earlier run.
      return ready && launcherPid === launcher.pid;
    } catch {
      return false;
    }
  };
  try {
    await waitUntil(isReady, START_TIMEOUT_MS, 'the cluster to be ready');
  } catch (error) {
    killGroup(launcher);
    throw new Error(`${String(error)}\n${output()}`, { cause: error });
  }
}

async function waitUntilProtected(directory: string, timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  let last: unknown;
  while (performance.now() < deadlineMs) {
    try {
      const response = await readStatus(directory);
      last = response;
      const { shardsMissing, placementGroups, backlog } = response;
      const isIntact = placementGroups.degraded === 0 && backlog.restripeEntries === 0;
      if (shardsMissing === 0 && isIntact) return;
    } catch (error) {
      last = String(error);
    }
    await systemClock.sleep(STATUS_POLL_MS);
  }
  throw new Error(`not protected after ${timeoutMs} ms: ${JSON.stringify(last)}`);
}

export async function runProgram(
  args: readonly string[],
  env?: Readonly<Record<string, string>>,
): Promise<string> {
  const options = { maxBuffer: RESPONSE_BYTES_MAX, env };
  try {
    return (await promisify(execFile)(process.execPath, [PROGRAM, ...args], options)).stdout;
  } catch (error) {
    // Include stdout, where a game day reports which check has failed.
    const { stdout, stderr } = error as Record<'stdout' | 'stderr', string>;
    throw new Error(`azimuth ${args.join(' ')}: ${stderr}${stdout}`, { cause: error });
  }
}

/**
 * Runs `azimuth status` in this process, as spawning one for each poll would slow the servers.
 * Rejects on a nonzero exit code, except when that merely reports unreadable object data.
 */
export async function readStatus(
  data: string,
  env: Readonly<Record<string, string>> = {},
): Promise<DevStatus> {
  const output = { stdout: '', stderr: '' };
  const exitCode = await runCommand(['status', '--json', '--data', data], {
    host: systemHost,
    env,
    stdout: (text) => (output.stdout += text),
    stderr: (text) => (output.stderr += text),
  });
  const status = output.stdout === '' ? null : (JSON.parse(output.stdout) as DevStatus);
  const hasUnreadableData =
    exitCode === 2 && status?.shardsMissing != null && status.durability?.losses.length === 0;
  if (status !== null && (exitCode === 0 || hasUnreadableData)) return status;
  throw new Error(`azimuth status: ${output.stderr}${output.stdout}`);
}

async function waitUntil(isDone: () => boolean, timeoutMs: number, what: string): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!isDone()) {
    if (performance.now() > deadlineMs) throw new Error(`waited ${timeoutMs} ms for ${what}`);
    await systemClock.sleep(POLL_MS);
  }
}

function collectOutput(launcher: ChildProcess): () => string {
  let text = '';
  const collect = (chunk: Buffer): void => {
    text = `${text}${chunk.toString()}`.slice(-OUTPUT_CHARACTERS_MAX);
  };
  launcher.stdout?.on('data', collect);
  launcher.stderr?.on('data', collect);
  return () => text;
}

function killGroup(launcher: ChildProcess): void {
  if (launcher.pid === undefined) return;
  try {
    process.kill(-launcher.pid, 'SIGKILL');
  } catch {
    // The whole process group has already exited.
  }
}

/** True while a process runs. A zombie, which has an empty command line, counts as exited. */
function isAlive(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}
