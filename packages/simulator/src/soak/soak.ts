/** Runs the simulator's generator and checkers against real servers. See docs/simulation.md. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import type { Participant, Step } from '../action';
import { pick } from '../choice';
import type { Topology } from '../deployment';
import { execute } from '../execute';
import { actionOf } from '../faults/fault';
import { PROCESS_FAULTS } from '../faults/process-faults';
import { operator } from '../operator';
import { scheduleOf } from '../plan';
import type { Plan } from '../plan';
import { Recorder } from '../recorder';
import { workload } from '../workload';
import { processesOfGroup, signal } from './operating-system';
import { provision } from './process-deployment';
import { ProcessServer } from './process-server';
import { renderTrend, sampleOf } from './resource-trend';
import type { Sample } from './resource-trend';

const SAMPLE_INTERVAL_MS = 5_000;
/** How often the soak test picks a new random mix of faults and operations to run. */
const PERIOD_MS = 10_000;
/** Faults are on and off for this long in turn, so processes live long enough to reveal leaks. */
const FAULT_WINDOW_MS = 5 * 60_000;
/** Matches the actions that take minutes, and so are not started near the end of a soak. */
const LENGTHY_ACTIONS =
  /^(add|drain)-server$|^rotate-(root|cluster)|^replace-|^roll-back|^flapping/;
const LENGTHY_MS = 3 * 60_000;

const WORKER_CRASH = actionOf({
  name: 'worker crash',
  weight: 3,
  effect: 'impaired',
  async inject(victims, _, random) {
    for (const server of victims.filter((each) => each instanceof ProcessServer)) {
      const { pid } = server;
      const workers = processesOfGroup(pid).filter((each) => each !== pid);
      // Skip a server that is still starting, because losing a worker would abort its startup.
      if (!(await server.isReady())) continue;
      if (workers.length > 0) signal(pick(random, workers), 'SIGKILL');
    }
    return [];
  },
});
const FAULTS = { ...PROCESS_FAULTS, actions: [...PROCESS_FAULTS.actions, WORKER_CRASH] };
/** The client workload, light enough that a two-core machine also keeps up with repair. */
const CLIENTS = { ...workload, meanGapMs: 1_500 };
const PARTICIPANTS: readonly Participant[] = [CLIENTS, operator, FAULTS];

export interface SoakOptions {
  readonly seed: number;
  readonly durationMs: number;
  readonly regionCount: number;
  /** True to disrupt only one zone at a time, which the cluster promises to survive. */
  readonly staysWithinPromise: boolean;
  readonly program: string;
  /** An empty directory for the servers, their logs and `timeline.log`. */
  readonly directory: string;
}

/** Runs a soak test, and then kills all servers. `violation` is null when it has passed. */
export async function soak(options: SoakOptions) {
  const { clock } = systemHost;
  const plan = planSoak(options);
  const recorder = new Recorder(clock);
  const deployment = await provision(plan.topology, {
    ...options,
    onCrash: ({ logFile }, status) =>
      recorder.violate('availability', 'no server exits by itself', `${status}: see ${logFile}`),
  });
  const servers = () => deployment.regions.flatMap((region) => region.servers);
  const finish = () => {
    const exited = Promise.all(servers().map((server) => server.kill()));
    writeFileSync(join(options.directory, 'timeline.log'), recorder.timeline.join('\n'));
    return exited;
  };
  // Kill the servers at exit: a stalled one would not notice that its parent is gone.
  const onExit = () => void finish();
  process.once('exit', onExit);
  const samples: Sample[] = [];
  const sampler = setInterval(() => {
    const running = servers().filter(({ pid }) => pid !== null);
    samples.push(...running.map((server) => sampleOf(server, clock.monotonicMs())));
  }, SAMPLE_INTERVAL_MS);
  const violation = await execute(plan, deployment, PARTICIPANTS, recorder);
  clearInterval(sampler);
  process.off('exit', onExit);
  await finish();
  return { violation, coverage: recorder.coverage, trend: renderTrend(samples) };
}

function planSoak({ seed, durationMs, regionCount, staysWithinPromise }: SoakOptions): Plan {
  const random = seededRandom(seed);
  const names = ['us-east-1', 'us-west-2'].slice(0, regionCount);
  const topology: Topology = {
    regions: names.map((name) => ({ name, zones: ['a', 'b', 'c'] })),
    disksPerServer: 2,
    settings: { workers: 2 },
  };
  const all: Step[] = [];
  for (let fromMs = 0; fromMs < durationMs; fromMs += PERIOD_MS) {
    const isSteady = Math.floor(fromMs / FAULT_WINDOW_MS) % 2 === 1;
    const period = { fromMs, toMs: Math.min(durationMs, fromMs + PERIOD_MS) };
    all.push(...scheduleOf(random, isSteady ? [CLIENTS] : PARTICIPANTS, topology, [period]));
  }
  const steps = all.filter(
    ({ atMs, action }) => atMs < durationMs - LENGTHY_MS || !LENGTHY_ACTIONS.test(action),
  );
  return { seed, topology, staysWithinPromise, canWaitHours: false, durationMs, steps };
}
