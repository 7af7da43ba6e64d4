import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';

import { BodyDigests } from '@azimuth/cluster-client';
import { systemClock } from '@azimuth/common';

import type { Plan } from '../plan';
import { simulate } from './simulate';
import type { Outcome } from './simulate';

export interface TimedOutcome extends Outcome {
  readonly cpuMs: number;
}

export const WORKER_FLAG = '--worker';
/** Real time after which a simulation counts as hung in a loop, and is killed. */
const HANG_MS = 20 * 60_000;
const V8_FLAGS = [
  // Every core runs a worker, so GC helper threads would only compete with them.
  '--single-threaded-gc',
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  // Keep bytecode, because each seed runs the server startup code again.
  '--no-flush-bytecode',
  // Without these flags, the buffers of simulated disks and bodies cause a full GC every 2 s.
  ...(parseInt(process.versions.node) === 26
    ? ['--initial-old-space-size=1500', '--external-memory-accounted-in-global-limit']
    : []),
];

/** A child process that simulates one plan at a time, so that a crash or a hang costs one seed. */
export class Worker {
  #child: ChildProcess | null = null;

  /** Simulates a plan in the child process. Never rejects: a crash is reported as a violation. */
  run(plan: Plan): Promise<TimedOutcome> {
    const child = (this.#child ??= fork(__filename, [WORKER_FLAG], {
      execArgv: [...process.execArgv, ...V8_FLAGS],
      serialization: 'advanced',
    }));
    return new Promise((resolve) => {
      const cancel = systemClock.schedule(HANG_MS, () => child.kill('SIGKILL'));
      const finish = (outcome: TimedOutcome): void => {
        cancel();
        child.removeAllListeners('exit').removeAllListeners('message');
        resolve(outcome);
      };
      child.on('message', finish).on('exit', (code, signal) => {
        this.#child = null;
        finish(aborted(`the worker exited with ${signal ?? String(code)}`));
      });
      child.send(plan);
    });
  }

  close(): void {
    this.#child?.disconnect();
    this.#child = null;
  }
}

/** The child side of a {@link Worker}: simulates each plan that it receives. */
export function serveWorker(): void {
  // Compile xxHash's WebAssembly first: a simulation in virtual time cannot wait for real work.
  const warm = BodyDigests.open(['XXHASH64', 'XXHASH3', 'XXHASH128']);
  process.on('disconnect', () => process.exit(0));
  process.on('message', (plan: Plan) => {
    const before = process.cpuUsage();
    void warm.then(async () => {
      const outcome = await simulate(plan);
      const { user, system } = process.cpuUsage(before);
      process.send?.({ ...outcome, cpuMs: (user + system) / 1_000 } satisfies TimedOutcome);
    });
  });
}

function aborted(detail: string): TimedOutcome {
  const violation = { property: 'liveness', rule: 'the simulation ends', detail, atMs: 0 } as const;
  return {
    violation,
    traceHash: '',
    simulatedMs: 0,
    eventCount: 0,
    cpuMs: 0,
    coverage: new Map(),
    timeline: [],
  };
}
