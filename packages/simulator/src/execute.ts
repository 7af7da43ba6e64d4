import { getOrAdd, required, seededRandom } from '@azimuth/common';

import type { Participant, Run } from './action';
import { nextSeed } from './choice';
import type { Deployment } from './deployment';
import { Disruptions } from './disruptions';
import type { Plan } from './plan';
import type { Recorder, Violation } from './recorder';

const READY_POLL_MS = 200;
const START_TIMEOUT_MS = 120_000;
/** How long steps may run past the end of the schedule before they count as hung. */
const STEPS_TIMEOUT_MS = 30 * 60_000;

/**
 * Starts the servers of a deployment, and runs a plan on them. Resolves with the first violation,
 * or with null when all checks have passed. The caller stops the servers.
 */
export async function execute<Target extends Deployment>(
  plan: Plan,
  deployment: Target,
  participants: readonly Participant<Target>[],
  recorder: Recorder,
): Promise<Violation | null> {
  const { clock } = deployment.client;
  const { note, cover, violate } = recorder;
  const ending = new AbortController();
  const states = new Map<unknown, unknown>();
  const run: Run<Target> = {
    deployment,
    topology: plan.topology,
    clock,
    disruptions: new Disruptions(clock, plan.staysWithinPromise),
    ending: ending.signal,
    canWaitHours: plan.canWaitHours,
    note,
    cover,
    violate,
    shared: <State>(type: new (run: Run) => State) =>
      getOrAdd(states, type, () => new type(run)) as State,
  };
  const runPhases = async (): Promise<void> => {
    await startServers(run);
    const random = seededRandom(plan.seed);
    for (const each of participants) await each.setUp?.(run, seededRandom(nextSeed(random)));
    note('phase', 'schedule');
    const running = await runSchedule(plan, run, participants, recorder);
    note('phase', 'the faults end');
    ending.abort();
    const cancel = clock.schedule(STEPS_TIMEOUT_MS, () =>
      violate('liveness', 'every step ends', [...running.values()].join(', ')),
    );
    await Promise.all(running.keys()).finally(cancel);
    for (const phase of ['recover', 'verify', 'audit'] as const) {
      note('phase', phase);
      for (const each of participants) await each[phase]?.(run);
    }
  };
  const finished = runPhases().catch((error: unknown) => recorder.crash('a phase', error));
  return Promise.race([recorder.violated, finished.then(() => null)]).finally(() => ending.abort());
}

async function startServers({ deployment, clock }: Run): Promise<void> {
  const servers = deployment.regions.flatMap((region) => region.servers);
  for (const server of servers) server.start();
  const deadlineMs = clock.monotonicMs() + START_TIMEOUT_MS;
  for (const server of servers) {
    while (!(await server.isReady())) {
      if (clock.monotonicMs() > deadlineMs) throw new Error(`${server.name} does not get ready`);
      await clock.sleep(READY_POLL_MS);
    }
  }
}

/** Begins each step at its time. Resolves at the end of the schedule, with the unfinished steps. */
async function runSchedule<Target extends Deployment>(
  plan: Plan,
  run: Run<Target>,
  participants: readonly Participant<Target>[],
  recorder: Recorder,
): Promise<ReadonlyMap<Promise<void>, string>> {
  const { clock } = run;
  const actions = new Map(
    participants.flatMap((each) => each.actions).map((action) => [action.name, action]),
  );
  const running = new Map<Promise<void>, string>();
  const startMs = clock.monotonicMs();
  const waitUntil = (atMs: number) => clock.sleep(startMs + atMs - clock.monotonicMs(), run.ending);
  for (const { atMs, action, seed } of plan.steps) {
    await waitUntil(atMs);
    run.cover(`step: ${action}`);
    const step: Promise<void> = required(actions.get(action), `the action ${action}`)
      .run(run, seededRandom(seed))
      .catch((error: unknown) => recorder.crash(action, error))
      .finally(() => running.delete(step));
    running.set(step, action);
  }
  await waitUntil(plan.durationMs);
  return running;
}
