import { StoreError } from '@azimuth/common';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import { runScenarios } from './game-day';
import type { GameDayContext, GameDayPlan } from './game-day-context';
import { ZONE_LOSS } from './scenario';
import type { Scenario } from './scenario';
import { pickScenarios } from './scenario-choice';
import { CALM } from './scenarios';
import { waitUntilProtected } from './tested-cluster';
import type { TestedCluster } from './tested-cluster';

type ZoneFault = 'kill' | 'freeze';

const NOTICED_POLL_MS = 500;
const NOTICED_POLLS_MAX = 40;

/** A cluster whose processes a platform such as Kubernetes runs. */
export interface DeployedCluster {
  readonly endpoint: S3Endpoint;
  readonly faults: {
    /** Fails one zone, preferably that of metadata node `leader`. Resolves as the fault begins. */
    inject(fault: ZoneFault, leader: string): Promise<void>;
    heal(fault: ZoneFault): Promise<void>;
  };
}

/** Runs the zone failure scenarios on a deployed cluster. Returns true when all pass. */
export function runDeployedGameDay(
  { endpoint, faults }: DeployedCluster,
  plan: GameDayPlan,
  context: GameDayContext,
): Promise<boolean> {
  const { inspector, clock } = context;
  let faultMs = 0;
  const cluster: TestedCluster = {
    endpoint: () => endpoint,
    faultsSince: (sinceMs) => [sinceMs, Math.max(sinceMs, faultMs)],
    waitUntilProtected: () => waitUntilProtected(inspector, clock),
  };
  const zoneScenario = (fault: ZoneFault, story: string): Scenario<TestedCluster> => ({
    name: `zone-${fault}`,
    story,
    needs: [],
    outageMsMax: ZONE_LOSS,
    async inject() {
      const { raftGroups } = await inspector.status();
      await faults.inject(fault, raftGroups.find(({ group }) => group === 'root')?.leader ?? '');
      faultMs = clock.monotonicMs();
      await requireNodeDown(context);
    },
    heal: () => faults.heal(fault),
  });
  const all = [
    CALM,
    zoneScenario('kill', 'All processes of one zone are killed.'),
    zoneScenario('freeze', 'All processes of one zone freeze. Their connections stay open.'),
  ];
  return runScenarios(plan, context, () => ({
    cluster,
    scenarios: pickScenarios(all, plan.scenarios),
  }));
}

/** Waits until a storage node is down, which proves that the platform delivered the fault. */
async function requireNodeDown({ inspector, clock }: GameDayContext): Promise<void> {
  for (let poll = 0; poll < NOTICED_POLLS_MAX; poll += 1) {
    const map = await inspector.map(ZONE_LOSS.read);
    if ([...(map?.nodes.values() ?? [])].some(({ state }) => state === 'down')) return;
    await clock.sleep(NOTICED_POLL_MS);
  }
  throw new StoreError('TIMEOUT', { reason: 'no storage node went down after the fault' });
}
