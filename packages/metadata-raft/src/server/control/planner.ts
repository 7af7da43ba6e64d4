import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import { planPlacement } from './control-plan';
import type { PlacementFacts, PlannedCommand } from './control-plan';

/** A plan for so few disks takes a few milliseconds. A thread would cost more than it saves. */
export const INLINE_DISKS_MAX = 24;

/** A map for the thread. It has the groups of the last request, and gets only their changes. */
export interface PlanRequest {
  readonly map: Omit<ClusterMap, 'groups'>;
  readonly changed: readonly PlacementGroup[];
  readonly removed: readonly number[];
  readonly facts: PlacementFacts;
}

/** Answers one request at a time. */
export interface PlannerThread {
  plan(request: PlanRequest): Promise<PlannedCommand[]>;
  close(): void;
}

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

/** The built file. We run from `packages/NAME/src/…`, or from a bundle in `packages/NAME/dist`. */
function threadPath(): string {
  const packages = __dirname.replace(/[\\/][^\\/]+[\\/](src|dist)([\\/]server[\\/]control)?$/, '');
  return join(packages, 'metadata-raft', 'dist', 'planner-thread.bundle.js');
}

function startPlannerThread(): PlannerThread {
  // The flags of a test runner could load our sources or its own hooks.
  const worker = new Worker(threadPath(), { execArgv: [] });
  let waiting: { resolve(plan: PlannedCommand[]): void; reject(error: Error): void } | undefined;
  let failure: Error | undefined;
  const fail = (error: Error): void => {
    failure ??= error;
    waiting?.reject(failure);
  };
  worker.on('message', (plan: PlannedCommand[]) => waiting?.resolve(plan));
  worker.on('error', fail);
  worker.on('exit', (code) => fail(new Error(`the thread ended with code ${code}`)));
  return {
    plan: (request) =>
      new Promise((resolve, reject) => {
        waiting = { resolve, reject };
        if (failure === undefined) worker.postMessage(request);
        else reject(failure);
      }),
    close: () => void worker.terminate(),
  };
}
