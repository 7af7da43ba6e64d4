import type { RootCommandSet } from '@azimuth/catalog';
import { groupBy, mapLimited } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { awaitsZones, isSameHardware, isSameTopology, pastGrace } from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';

import type { GroupEndpoint } from '../group-endpoint';
import type { PlacementFacts, PlannedCommand } from './control-plan';
import type { Planner } from './planner';

const SETTLE_MS = 30_000;
/** Time without a new node before the first placement groups are made, so they use all nodes. */
const FORMING_MS = 1_500;
/** Placement commands proposed concurrently, so that they share Raft log writes. */
const PROPOSALS_IN_PARALLEL = 32;

export interface PlacementControlOptions {
  readonly root: Pick<GroupEndpoint<RootCommandSet>, 'commands' | 'confirm' | 'nowMs'>;
  readonly planner: Pick<Planner, 'plan'>;
  readonly propose: (command: PlannedCommand) => Promise<void>;
  /** Downtime after which a node's shards are rebuilt elsewhere, unless its whole zone is down. */
  readonly nodeGraceMs: number;
  readonly clock: Clock;
}

interface PlanInput {
  readonly map: ClusterMap;
  readonly facts: PlacementFacts;
  /** A fingerprint of the planner's inputs except `map`. A change triggers a new plan. */
  readonly summary: string;
}

/** Plans and proposes placement group changes whenever the planner's inputs change. */
export class PlacementControl {
  readonly #options: PlacementControlOptions;
  #knownNodes = 0;
  #lastJoinMs = 0;
  /** The last planner input that gave an empty plan, and so need not be planned again. */
  #rested: PlanInput | null = null;

  constructor(options: PlacementControlOptions) {
    this.#options = options;
  }

  /** Called on becoming leader. Delays placement decisions to give storage nodes time to join. */
  beginTerm(): void {
    this.#lastJoinMs = this.#options.clock.monotonicMs();
    this.#rested = null;
  }

  /** True if placement must be planned again because its inputs changed. Cheap to call. */
  isDue(): boolean {
    const input = this.#input();
    if (input === null) return false;
    const rested = this.#rested;
    return rested?.summary !== input.summary || !isSameTopology(rested.map, input.map);
  }

  /** Plans and commits placement group changes, if due. @throws the errors of the root group */
  async run(): Promise<void> {
    const { root, planner, propose } = this.#options;
    if (!this.isDue()) return;
    await root.confirm();
    const input = this.#input();
    if (input === null) return;
    const plan = await planner.plan(input.map, input.facts);
    // Discard the plan if nodes or disks changed meanwhile: after a new outage, it could close the
    // placement groups that can still take writes. Changes to the placement groups need no check
    // here, because each planned command detects them when it is applied.
    if (!isSameHardware(input.map, root.commands.state.map())) return;
    this.#rested = plan.length === 0 ? input : null;
    // Run one command kind at a time, so that new placement groups open before old ones are sealed.
    for (const commands of groupBy(plan, ({ name }) => name).values())
      await mapLimited(commands, PROPOSALS_IN_PARALLEL, (command) => propose(command));
  }

  /** Collects the planner's input; null while the cluster is still bootstrapping. */
  #input(): PlanInput | null {
    const { root, nodeGraceMs, clock } = this.#options;
    const { state } = root.commands;
    if (state.settings() === null) return null;
    const map = state.map();
    if (map.nodes.size !== this.#knownNodes) {
      this.#knownNodes = map.nodes.size;
      this.#lastJoinMs = clock.monotonicMs();
    }
    const sinceJoinMs = clock.monotonicMs() - this.#lastJoinMs;
    if (map.groups.size === 0 && sinceJoinMs < FORMING_MS && !awaitsZones(map)) return null;
    const { stuckMoves = [] } = state.get('repair', '')?.report ?? {};
    const stuck = stuckMoves.map(({ pgId }) => pgId);
    const isSettled = sinceJoinMs >= SETTLE_MS;
    const facts = { isSettled, nowMs: root.nowMs(), nodeGraceMs, stuckGroups: new Set(stuck) };
    return { map, facts, summary: JSON.stringify([isSettled, stuck, pastGrace(map, facts)]) };
  }
}
