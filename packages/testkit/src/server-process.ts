import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

import { sendHttp, systemClock, systemNetwork } from '@azimuth/common';

import { PROGRAM, readStatus } from './dev-cluster';
import type { DevStatus } from './dev-cluster';

const OUTPUT_CHARACTERS_MAX = 20_000;
const READY_TIMEOUT_MS = 90_000;
const POLL_MS = 20;
// eslint-disable-next-line no-restricted-properties -- it applies to every suite and drill
const WORKERS = process.env['AZIMUTH_WORKERS'] ?? '1';

/**
 * Runs the compiled `azimuth server` on loopback, as a child that never outlives this process. It
 * forks no worker processes unless `AZIMUTH_WORKERS` is set.
 */
export class ServerProcess {
  readonly data: string;
  readonly port: number;
  /** The build that the next startup runs. */
  program = PROGRAM;
  /** Options of Node for the next startup. Workers inherit them. */
  nodeOptions: readonly string[] = [];
  /** The tail of the server's output. */
  output = '';
  /** The latest process id of each worker, by name. */
  readonly workers = new Map<string, number>();
  #env: Readonly<Record<string, string>> = {};
  #child: ChildProcess | null = null;
  /** Resolves when all the server's processes have exited. */
  ended: Promise<unknown> = Promise.resolve();

  constructor(data: string, port: number) {
    this.data = data;
    this.port = port;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Starts the server and resolves when it is ready. Rejects with its output if it exits first. */
  async start(
    args: readonly string[] = [],
    env: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const location = ['--data', this.data, '--host', '127.0.0.1', '--port', `${this.port}`];
    const child = spawn(
      process.execPath,
      [...this.nodeOptions, this.program, 'server', '--exit-with-parent', ...location, ...args],
      { env: { AZIMUTH_WORKERS: WORKERS, ...env } },
    );
    this.workers.clear();
    createInterface(child.stdout).on('line', (line) => {
      const [, name, pid] = /"worker":"(.+?)","pid":(\d+),"msg":"starting/.exec(line) ?? [];
      if (name !== undefined) this.workers.set(name, Number(pid));
    });
    this.#child = child;
    this.#env = env;
    this.ended = once(child, 'close');
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk: Buffer) => {
        this.output = (this.output + chunk.toString()).slice(-OUTPUT_CHARACTERS_MAX);
      });
    }
    const deadlineMs = performance.now() + READY_TIMEOUT_MS;
    while (child.exitCode === null && child.signalCode === null && performance.now() < deadlineMs) {
      const url = `http://127.0.0.1:${this.port + 4}/readyz`;
      const response = await sendHttp(url, {
        network: systemNetwork,
        clock: systemClock,
        timeoutMs: READY_TIMEOUT_MS,
      }).catch(() => null);
      if (response?.body.toString() === 'ok\n') return;
      await systemClock.sleep(POLL_MS);
    }
    await this.stop('SIGKILL');
    throw new Error(`the server did not get ready:\n${this.output}`);
  }

  /** Freezes or thaws the server and its workers. Does nothing when the server has exited. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.#child?.kill(signal) !== true) return;
    for (const pid of this.workers.values()) {
      try {
        process.kill(pid, signal);
      } catch {
        // The worker has already exited.
      }
    }
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#child?.kill(signal);
    await this.ended;
  }

  status(): Promise<DevStatus> {
    return readStatus(this.data, this.#env);
  }
}
