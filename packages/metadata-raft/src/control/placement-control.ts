import type { RootCommandSet } from '@azimuth/catalog';
import { groupBy, mapLimited } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { awaitsZones, isSameHardware, isSameTopology, pastGrace } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';

import type { GroupEndpoint } from '../group-endpoint';
import type { PlacementFacts, PlannedCommand } from './control-plan';
import type { Planner } from './planner';

const SETTLE_MS = 30_000;
/**
 * The first groups are created when no new node has joined for this long, so that they use all
 * nodes.
 */
const FORMING_MS = 1_500;
/** These share their writes to the log. */
const PROPOSALS_IN_PARALLEL = 32;

export interface PlacementControlOptions {
  readonly root: Pick<GroupEndpoint<RootCommandSet>, 'commands' | 'confirm' | 'nowMs'>;
  readonly planner: Pick<Planner, 'plan'>;
  readonly propose: (command: PlannedCommand) => Promise<void>;
  /** After a node is down for this long, its slots move, unless its whole zone is down. */
  readonly nodeGraceMs: number;
  readonly clock: Clock;
}

interface PlanInput {
  readonly map: ClusterMap;
  readonly facts: PlacementFacts;
  /** All that the facts and the time can change in a plan. */
  readonly summary: string;
}

/** Keeps the placement groups as the planner wants them. It plans only after a change. */
export class PlacementControl {
  readonly #options: PlacementControlOptions;
  #knownNodes = 0;
  #lastJoinMs = 0;
  /** The last input for which there was nothing to do. */
  #rested: PlanInput | null = null;

  constructor(options: PlacementControlOptions) {
    this.#options = options;
  }

  /** A new leader does not know when the last node has joined, so it counts from now. */
  beginTerm(): void {
    this.#lastJoinMs = this.#options.clock.monotonicMs();
    this.#rested = null;
  }

  /** True when a plan may have something to do. It visits no group and no disk. */
  isDue(): boolean {
    const input = this.#input();
    if (input === null) return false;
    const rested = this.#rested;
    return rested?.summary !== input.summary || !isSameTopology(rested.map, input.map);
  }

  /** Makes one plan, if one is due, and carries it out. @throws the errors of the root group */
  async run(): Promise<void> {
    const { root, planner, propose } = this.#options;
    if (!this.isDue()) return;
    await root.confirm();
    const input = this.#input();
    if (input === null) return;
    const plan = await planner.plan(input.map, input.facts);
    // The curator changes groups all the time, and each command checks its group. But a plan for
    // other disks could seal the groups that an outage needs now.
    if (!isSameHardware(input.map, root.commands.state.map())) return;
    this.#rested = plan.length === 0 ? input : null;
    // Groups are opened before those are sealed that they replace.
    for (const commands of groupBy(plan, ({ name }) => name).values())
      await mapLimited(commands, PROPOSALS_IN_PARALLEL, (command) => propose(command));
  }

  /** Null while the cluster forms. */
  #input(): PlanInput | null {
    const { root, nodeGraceMs, clock } = this.#options;
    const { state } = root.commands;
    if (state.settings() === null) return null;
    const map = state.map();
    if (map.nodes.size !== this.#knownNodes) {
      this.#knownNodes = map.nodes.size;
      this.#lastJoinMs = clock.monotonicMs();
    }
    const quietMs = clock.monotonicMs() - this.#lastJoinMs;
    if (map.groups.size === 0 && quietMs < FORMING_MS && !awaitsZones(map)) return null;
    const { stuckMoves = [] } = state.get('repair', '')?.report ?? {};
    const stuck = stuckMoves.map(({ pgId }) => pgId);
    const isSettled = quietMs >= SETTLE_MS;
    const facts = { isSettled, nowMs: root.nowMs(), nodeGraceMs, stuckGroups: new Set(stuck) };
    return { map, facts, summary: JSON.stringify([isSettled, stuck, pastGrace(map, facts)]) };
  }
}
