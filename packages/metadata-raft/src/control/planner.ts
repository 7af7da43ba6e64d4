import { StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import { startPlannerThread } from '../adapters/start-planner-thread';
import { planPlacement } from './control-plan';
import type { PlacementFacts, PlannedCommand } from './control-plan';
import type { PlannerThread, PlanRequest } from './planner-protocol';

/** A plan for so few disks takes a few milliseconds. A thread would cost more than it saves. */
export const INLINE_DISKS_MAX = 24;

/** Plans placement groups. For a large cluster it uses a thread, so that Raft keeps its pace. */
export class Planner {
  readonly #logger: Logger;
  readonly #startThread: () => PlannerThread;
  #running: { readonly thread: PlannerThread; groups: ClusterMap['groups'] } | null = null;

  constructor(logger: Logger, startThread = startPlannerThread) {
    this.#logger = logger;
    this.#startThread = startThread;
  }

  /** Calls must not overlap. @throws StoreError NOT_LEADER after {@link rest} */
  async plan(map: ClusterMap, facts: PlacementFacts): Promise<PlannedCommand[]> {
    if (map.disks.size <= INLINE_DISKS_MAX) return planPlacement(map, facts);
    const running = (this.#running ??= { thread: this.#startThread(), groups: new Map() });
    const { groups, ...rest } = map;
    const known: ClusterMap['groups'] = running.groups;
    const changed = [...groups.values()].filter((group) => known.get(group.pgId) !== group);
    const removed = [...known.keys()].filter((pgId) => !groups.has(pgId));
    running.groups = groups;
    try {
      return await running.thread.plan({ map: rest, changed, removed, facts });
    } catch (error) {
      if (this.#running !== running) throw new StoreError('NOT_LEADER', {}, error);
      this.rest();
      // Without a plan, writes would stop in an outage. That is worse than an election.
      this.#logger.error({ error }, 'the thread of the planner failed; planning without it');
      return planPlacement(map, facts);
    }
  }

  /** Ends the thread, because this node leads no more. The next plan starts another one. */
  rest(): void {
    this.#running?.thread.close();
    this.#running = null;
  }
}

/** Returns the other end of a {@link Planner}: it keeps the groups between the requests. */
export function answerPlanRequests(): (request: PlanRequest) => PlannedCommand[] {
  let groups = new Map<number, PlacementGroup>();
  return ({ map, changed, removed, facts }) => {
    groups = new Map(groups);
    for (const pgId of removed) groups.delete(pgId);
    for (const group of changed) groups.set(group.pgId, group);
    return planPlacement({ ...map, groups }, facts);
  };
}
