import { spawn, spawnSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import type { Agent } from 'node:http';
import { join } from 'node:path';

import { isOutOfSpace, sendHttp, systemClock, systemNetwork } from '@azimuth/common';
import type { Clock, HttpResponse } from '@azimuth/common';

import type { StartupTimeout } from './startup-timeout';

const PROBE_TIMEOUT_MS = 1_000;
const READY_POLL_MS = 100;
const NO_RESPONSE = 'does not respond: it is still starting, or stuck';

export interface DevProcessOptions {
  readonly name: string;
  /** The data directory, which also has `config.json` and `log`. */
  readonly data: string;
  readonly adminUrl: string;
  /** The program and arguments before `server`: `[nsenter …] node main.js`. */
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Called when the process exits unexpectedly. */
  readonly onCrash: (process: DevProcess, how: string) => void;
  readonly onChange: () => void;
}

type State =
  | { readonly kind: 'stopped' }
  | {
      readonly kind: 'running' | 'frozen';
      readonly child: ChildProcess;
      readonly pid: number;
      readonly ended: Promise<void>;
      isEndExpected: boolean;
      hasBeenReady: boolean;
    };

/** One `azimuth server` child process. It stops when the launcher's exit closes its stdin. */
export class DevProcess {
  readonly name: string;
  readonly adminUrl: string;
  readonly configFile: string;
  readonly logFile: string;
  readonly #options: DevProcessOptions;
  #state: State = { kind: 'stopped' };

  constructor(options: DevProcessOptions) {
    this.name = options.name;
    this.adminUrl = options.adminUrl;
    this.configFile = join(options.data, 'config.json');
    this.logFile = join(options.data, 'log');
    this.#options = options;
  }

  get state(): 'stopped' | 'running' | 'frozen' {
    return this.#state.kind;
  }

  /** True when the process runs and has been ready since its last startup. */
  get isReady(): boolean {
    return this.#state.kind === 'running' && this.#state.hasBeenReady;
  }

  get pid(): number | null {
    return this.#state.kind === 'stopped' ? null : this.#state.pid;
  }

  start(): void {
    if (this.#state.kind !== 'stopped') return;
    const { command, env } = this.#options;
    const [program = process.execPath, ...args] = command;
    const log = openLog(this.logFile);
    const child = spawn(
      program,
      [...args, 'server', '--config', this.configFile, '--exit-with-parent'],
      { stdio: ['pipe', log, log], env: { ...env } },
    );
    if (log !== 'ignore') closeSync(log);
    const ended = new Promise<void>((resolve) => {
      const onEnd = (how: string): void => {
        this.#onExit(child, how);
        resolve();
      };
      child.once('exit', (code, signal) => onEnd(signal ?? `code ${code ?? '?'}`));
      child.once('error', (error) => onEnd(error.message));
    });
    child.stdin?.on('error', () => undefined);
    if (child.pid === undefined) return;
    this.#state = {
      kind: 'running',
      child,
      pid: child.pid,
      ended,
      isEndExpected: false,
      hasBeenReady: false,
    };
    this.#options.onChange();
  }

  /** Sends SIGKILL; resolves when the process has exited. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** Sends SIGTERM, and SIGKILL if the process still runs after `timeoutMs`. */
  async stop(timeoutMs: number): Promise<void> {
    this.thaw();
    const cancel = this.#options.clock.schedule(timeoutMs, () => {
      if (this.#state.kind !== 'stopped') signalServer(this.#state.pid, 'SIGKILL');
    });
    await this.#end('SIGTERM');
    cancel();
  }

  /** Sends SIGHUP, which makes the process reload its files. */
  reload(): void {
    if (this.#state.kind === 'running') this.#state.child.kill('SIGHUP');
  }

  /** Sends SIGSTOP: the process keeps its connections but does not respond. */
  freeze(): void {
    if (this.#state.kind !== 'running') return;
    signalServer(this.#state.pid, 'SIGSTOP');
    this.#state = { ...this.#state, kind: 'frozen' };
    this.#options.onChange();
  }

  thaw(): void {
    if (this.#state.kind !== 'frozen') return;
    signalServer(this.#state.pid, 'SIGCONT');
    this.#state = { ...this.#state, kind: 'running' };
    this.#options.onChange();
  }

  /**
   * Waits until the process is ready, then resolves with null. Resolves with the reason for the
   * delay when the process exits, the timeout expires or `signal` aborts.
   */
  async waitReady(timeout: StartupTimeout, signal?: AbortSignal): Promise<string | null> {
    const { clock } = this.#options;
    const seen = new Set<string>();
    for (;;) {
      const response = await probe(`${this.adminUrl}/readyz`);
      if (this.#state.kind === 'stopped') return 'has exited';
      if (response?.status === 200) {
        this.#state.hasBeenReady = true;
        timeout.noteProgress(clock.monotonicMs());
        this.#options.onChange();
        return null;
      }
      const waitsFor = response?.body.toString().trim() ?? NO_RESPONSE;
      if (!seen.has(waitsFor)) timeout.noteProgress(clock.monotonicMs());
      seen.add(waitsFor);
      if (signal?.aborted === true || timeout.isExpired(clock.monotonicMs())) return waitsFor;
      await clock.sleep(READY_POLL_MS);
    }
  }

  async #end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (this.#state.kind === 'stopped') return;
    this.#state.isEndExpected = true;
    signalServer(this.#state.pid, signal);
    await this.#state.ended;
  }

  #onExit(child: ChildProcess, how: string): void {
    const state = this.#state;
    const isExpected = state.kind !== 'stopped' && state.child === child && state.isEndExpected;
    this.#state = { kind: 'stopped' };
    if (!isExpected) this.#options.onCrash(this, how);
    this.#options.onChange();
  }
}

/** Signals a server and its workers. SIGTERM goes only to the server, which then stops them. */
export function signalServer(pid: number, signal: NodeJS.Signals): void {
  for (const each of [pid, ...(signal === 'SIGTERM' ? [] : childrenOf(pid))]) {
    try {
      process.kill(each, signal);
    } catch {
      // The process has already exited.
    }
  }
}

function childrenOf(pid: number): number[] {
  let list: unknown;
  try {
    list = readFileSync(`/proc/${pid}/task/${pid}/children`);
  } catch {
    // macOS has no /proc.
    list = spawnSync('pgrep', ['-P', `${pid}`]).stdout;
  }
  return String(list).match(/\d+/g)?.map(Number) ?? [];
}

/** Opens the log file. When the disk is full, the process runs without a log. */
function openLog(path: string): number | 'ignore' {
  try {
    return openSync(path, 'a', 0o600);
  } catch (error) {
    if (isOutOfSpace(error)) return 'ignore';
    throw error;
  }
}

/**
 * Requests the URL. Resolves with null on an error or a timeout.
 *
 * @param agent keeps connections open for the next probe. Without it, each probe opens a new one.
 */
export function probe(url: string, agent?: Agent): Promise<HttpResponse | null> {
  const request = {
    timeoutMs: PROBE_TIMEOUT_MS,
    isIdleTimeout: true,
    connection: { agent: agent ?? false },
  };
  return sendHttp(url, { ...request, network: systemNetwork, clock: systemClock }).catch(
    () => null,
  );
}
