import { seededRandom } from '@azimuth/common';

import type { Participant } from '../action';
import { nextSeed } from '../choice';
import { execute } from '../execute';
import { MACHINE_FAULTS } from '../faults/machine-faults';
import { Fabric } from '../host/fabric';
import { seedSecureBytes } from '../host/linked/secure-bytes';
import { Scheduler } from '../host/scheduler';
import { operator } from '../operator';
import type { Plan } from '../plan';
import { Recorder } from '../recorder';
import type { Violation } from '../recorder';
import { workload } from '../workload';
import { deploy } from './simulated-deployment';
import type { SimulatedDeployment } from './simulated-deployment';

export const PARTICIPANTS: readonly Participant<SimulatedDeployment>[] = [
  workload,
  operator,
  MACHINE_FAULTS,
];

export interface Outcome {
  readonly violation: Violation | null;
  /** A hash over all events and the timeline. The same plan always gives the same hash. */
  readonly traceHash: string;
  readonly simulatedMs: number;
  readonly eventCount: number;
  readonly coverage: ReadonlyMap<string, number>;
  readonly timeline: readonly string[];
}

/** Runs a plan in virtual time. It captures uncaught errors, so runs must not overlap. */
export async function simulate(plan: Plan): Promise<Outcome> {
  seedSecureBytes(plan.seed);
  const scheduler = new Scheduler();
  const random = seededRandom(~plan.seed);
  const recorder = new Recorder({ monotonicMs: () => scheduler.nowMs });
  const world = { scheduler, random, recorder, fabric: new Fabric(seededRandom(nextSeed(random))) };
  const deployment = deploy(world, plan.topology);
  const onUncaught = (error: unknown): void => {
    // Ignore a killed process: its current callback keeps running, and all its system calls throw.
    if (scheduler.current?.isAlive !== false) recorder.crash('an event', error);
  };
  process.on('uncaughtException', onUncaught).on('unhandledRejection', onUncaught);
  try {
    const violation = await scheduler.run(
      execute(plan, deployment, PARTICIPANTS, recorder),
      onUncaught,
    );
    const { nowMs: simulatedMs, eventCount } = scheduler;
    const { coverage, timeline } = recorder;
    const traceHash = recorder.digest(`${scheduler.traceHash} ${eventCount}`);
    return { violation, traceHash, simulatedMs, eventCount, coverage, timeline };
  } finally {
    scheduler.killAll();
    process.off('uncaughtException', onUncaught).off('unhandledRejection', onUncaught);
  }
}
