import type { OperationName } from '@azimuth/admin';
import type { Random } from '@azimuth/common';

import type { Action } from '../action';
import { pick } from '../choice';
import type { Server } from '../deployment';
import type { Effect } from '../disruptions';
import { readStatus } from './honesty';
import { MINUTE_MS, RegionAdmin } from './region-admin';

const QUEUE_MS = 20_000;

interface Task extends Omit<Action, 'run'> {
  readonly operations?: readonly OperationName[];
  run(admin: RegionAdmin, random: Random): Promise<unknown>;
}

/** Declares a simulated operator action that may run concurrently with any other. */
export function task(declared: Task): Action {
  return {
    ...declared,
    async run(run, random) {
      await declared.run(RegionAdmin.of(run, pick(random, run.deployment.regions)), random);
    },
  };
}

/** Declares an operator action that runs one at a time per region. Skipped after a long wait. */
export function procedure(declared: Task): Action {
  return task({
    ...declared,
    async run(admin, random) {
      await admin.within(QUEUE_MS, () => !admin.isBusy);
      if (admin.isBusy || admin.run.ending.aborted) return;
      admin.isBusy = true;
      await declared.run(admin, random).finally(() => (admin.isBusy = false));
    },
  });
}

/**
 * Waits up to two minutes for the region to be healthy, fault-free, and allowed the disruption
 * `effect` on `servers`. Then runs `work` with new faults blocked; on timeout, skips it.
 */
export async function whenHealthy(
  admin: RegionAdmin,
  [effect, servers]: readonly [Effect, readonly Server[]],
  work: () => Promise<unknown>,
): Promise<void> {
  const { run, region } = admin;
  const { disruptions } = run;
  if (admin.mayBeCorrupt || !disruptions.canEverAllow(region, servers)) return;
  const isHealthy = async (): Promise<boolean> =>
    admin.isCalmSince(admin.nowMs) &&
    disruptions.fits(region, effect, servers) &&
    (await readStatus(admin))?.health.level === 'healthy';
  const endMs = admin.nowMs + 2 * MINUTE_MS;
  await disruptions.reserve(region, async () => {
    if (await admin.poll(isHealthy, () => admin.nowMs > endMs)) await work();
  });
}
