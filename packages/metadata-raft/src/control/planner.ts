import { StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import { startPlannerThread } from '../adapters/start-planner-thread';
import { planPlacement } from './control-plan';
import type { PlacementFacts, PlannedCommand } from './control-plan';
import type { PlannerThread, PlanRequest } from './planner-protocol';

/** Up to this many disks, placement is planned on the main thread: it takes only milliseconds. */
export const INLINE_DISKS_MAX = 24;

/** Plans placement groups. A large cluster is planned in a thread, so as not to stall Raft. */
export class Planner {
  readonly #logger: Logger;
  readonly #startThread: () => PlannerThread;
  #running: { readonly thread: PlannerThread; groups: ClusterMap['groups'] } | null = null;

  constructor(logger: Logger, startThread = startPlannerThread) {
    this.#logger = logger;
    this.#startThread = startThread;
  }

  /** Plans placement, one call at a time. @throws StoreError NOT_LEADER if stopped meanwhile */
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
      this.stop();
      // Plan on the main thread. It may stall Raft, but without a plan, all writes could stop.
      this.#logger.error({ error }, 'the thread of the planner failed; planning without it');
      return planPlacement(map, facts);
    }
  }

  /** Stops the worker thread that plans data placement. It restarts on demand. */
  stop(): void {
    this.#running?.thread.close();
    this.#running = null;
  }
}

/** Creates the planner thread's handler. A request carries only changed placement groups. */
export function createPlanHandler(): (request: PlanRequest) => PlannedCommand[] {
  let groups = new Map<number, PlacementGroup>();
  return ({ map, changed, removed, facts }) => {
    groups = new Map(groups);
    for (const pgId of removed) groups.delete(pgId);
    for (const group of changed) groups.set(group.pgId, group);
    return planPlacement({ ...map, groups }, facts);
  };
}
