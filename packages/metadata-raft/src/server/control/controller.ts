import { hasCode, untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { JobRunner } from '@azimuth/jobs';
import { awaitsZones } from '@azimuth/placement';
import type { ClusterMap, ClusterSettings, StorageNodeEntry } from '@azimuth/placement';
import type { PortState } from '@azimuth/rpc';

import type { RootCommandSet } from '../../state-machine/root/root-commands';
import type { GroupEndpoint } from '../group-endpoint';
import { planNodes, planPlacement } from './control-plan';
import type { ControlInput, PlannedCommand } from './control-plan';
import type { NodeMonitor } from './node-monitor';

const ROUND_MS = 500;
/** If a round is this late, the process was stalled and heartbeats may be waiting unread. */
const STALL_MS = 1_000;
/** The kernel closes the sockets of a dead process one after the other. */
const PROBE_DELAY_MS = 20;
const SETTLE_MS = 30_000;
/**
 * The first groups are created when no new node has joined for this long, so that they use all
 * nodes.
 */
const FORMING_MS = 1_500;

export interface ControllerOptions {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly driver: { readonly isQuiet: boolean };
  readonly monitor: NodeMonitor;
  readonly settings: ClusterSettings;
  readonly heartbeatTimeoutMs: number;
  readonly steadyMs: number;
  /** After a node is down for this long, its slots move, unless its whole zone is down. */
  readonly nodeGraceMs: number;
  /** Checks whether the process of the node runs. Never rejects. */
  readonly probe: (node: StorageNodeEntry) => Promise<PortState>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The control loop of the root leader. It decides on a state that a quorum has just confirmed, so a
 * leader that is cut off marks no node down.
 */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #rounds: JobRunner;
  readonly #createdMs: number;
  #listeningSinceMs: number | null = null;
  #lastRoundMs = 0;
  #registeredMs: ReadonlyMap<string, number> = new Map();
  /** Incarnations that refused a connection since the last round. */
  #ended = new Set<string>();
  /** The last probe of a suspected zone. */
  #probed: ControlInput['probed'];
  /** Callers that wait for the end of a round that has not begun yet. */
  #waiting: (() => void)[] = [];
  #knownNodes = 0;
  #lastJoinMs = 0;
  /** The last map for which there was nothing to plan. */
  #rested: { readonly map: ClusterMap; readonly facts: string } | null = null;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#createdMs = options.clock.monotonicMs();
    const job = {
      name: 'control',
      get intervalMs() {
        return options.driver.isQuiet ? untilBeatMs(options.clock) : ROUND_MS;
      },
      run: () => this.#runAwaitedRound(),
    };
    this.#rounds = new JobRunner([job], {
      clock: options.clock,
      logger: options.logger,
      onFailure: (error) => this.#report(error),
    });
  }

  start(): void {
    this.#options.root.group.onLeadershipChange(() => this.wake());
    this.#rounds.start();
  }

  /** Plans now, because something has changed. */
  wake(): void {
    this.#rounds.wake('control');
  }

  /** Plans now, and resolves when that round has ended, with whatever result. */
  runRound(): Promise<void> {
    if (this.#rounds.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.wake();
    });
  }

  /** Checks whether the process of a storage node has ended, without waiting for its silence. */
  suspect(nodeId: string, delayMs = PROBE_DELAY_MS): void {
    const { root, clock, probe } = this.#options;
    if (!root.isLeader || this.#rounds.isClosed) return;
    const node = root.commands.state.get('node', nodeId);
    if (node?.state !== 'up') return;
    void clock.sleep(delayMs).then(async () => {
      if ((await probe(node)) !== 'refuses') return;
      this.#ended.add(node.incarnation);
      this.wake();
    });
  }

  /**
   * Probes the storage nodes of a zone whose metadata node is silent. Followers do this too, so
   * that the winner of the election has the result at once.
   */
  suspectZone(zone: string): void {
    const { root, clock, probe } = this.#options;
    if (this.#rounds.isClosed) return;
    const startedMs = clock.monotonicMs();
    const nodes = [...root.commands.state.all('node')].filter(
      (node) => node.zone === zone && node.state === 'up',
    );
    void Promise.all(nodes.map(probe)).then((states) => {
      const silent = nodes.filter((_, index) => states[index] !== 'answers');
      this.#probed = { startedMs, silent: new Set(silent.map(({ incarnation }) => incarnation)) };
      this.wake();
    });
  }

  close(): Promise<void> {
    for (const resolve of this.#waiting.splice(0)) resolve();
    return this.#rounds.close();
  }

  async #runAwaitedRound(): Promise<void> {
    const waiting = this.#waiting.splice(0);
    try {
      await this.#runRound();
    } finally {
      for (const resolve of waiting) resolve();
    }
  }

  async #runRound(): Promise<void> {
    const { root, monitor, clock, settings } = this.#options;
    if (!root.isLeader) {
      this.#listeningSinceMs = null;
      return;
    }
    const startedMs = clock.monotonicMs();
    const isStalled = startedMs - this.#lastRoundMs > ROUND_MS + STALL_MS;
    this.#lastRoundMs = startedMs;
    if (this.#listeningSinceMs === null) {
      monitor.clear();
      // Storage nodes may have died together with the last leader. After a start of the whole
      // cluster, they are only still opening their disks.
      if (startedMs - this.#createdMs > this.#options.heartbeatTimeoutMs) {
        for (const { nodeId } of root.commands.state.all('node')) this.suspect(nodeId, 0);
      }
      this.#lastJoinMs = startedMs;
    }
    if (this.#listeningSinceMs === null || isStalled) this.#listeningSinceMs = startedMs;

    const listeningSinceMs = this.#listeningSinceMs;
    const ended = this.#ended;
    this.#ended = new Set();

    const { state } = root.commands;
    await this.#carryOut(() =>
      state.settings() === null
        ? [{ name: 'InitializeCluster', args: { settings }, reason: 'first start' }]
        : [],
    );
    await this.#carryOut(() =>
      planNodes({
        map: state.map(),
        sightings: monitor.sightings,
        registeredMs: this.#noteRegistrations(state.map()),
        ended,
        probed: this.#probed,
        nowMs: clock.monotonicMs(),
        listeningSinceMs,
        heartbeatTimeoutMs: this.#options.heartbeatTimeoutMs,
        steadyMs: this.#options.steadyMs,
      }),
    );
    await this.#carryOut(() => this.#planGroups(state.map()));
  }

  #noteRegistrations({ nodes }: ClusterMap): ReadonlyMap<string, number> {
    const nowMs = this.#options.clock.monotonicMs();
    const known = this.#registeredMs;
    this.#registeredMs = new Map(
      Array.from(nodes.values(), ({ incarnation }) => [
        incarnation,
        known.get(incarnation) ?? nowMs,
      ]),
    );
    return this.#registeredMs;
  }

  #planGroups(map: ClusterMap): readonly PlannedCommand[] {
    const { root, nodeGraceMs } = this.#options;
    const quietMs = this.#quietMs(map);
    if (map.groups.size === 0 && quietMs < FORMING_MS && !awaitsZones(map)) return [];
    const isSettled = quietMs >= SETTLE_MS;
    const { stuckMoves = [] } = root.commands.state.get('repair', '')?.report ?? {};
    const stuckGroups = new Set(stuckMoves.map(({ pgId }) => pgId));
    const facts = [isSettled, ...stuckGroups].join();
    // Without a new map or new facts, only the grace periods of nodes can change the plan.
    const isAnyDown = [...map.nodes.values()].some(({ state }) => state === 'down');
    if (map === this.#rested?.map && facts === this.#rested.facts && !isAnyDown) return [];
    const plan = planPlacement(map, { isSettled, nowMs: root.nowMs(), nodeGraceMs, stuckGroups });
    this.#rested = plan.length === 0 ? { map, facts } : null;
    return plan;
  }

  /**
   * Returns for how long no node has joined, counted from the start of this leadership at the
   * earliest.
   */
  #quietMs({ nodes }: ClusterMap): number {
    const nowMs = this.#options.clock.monotonicMs();
    if (nodes.size !== this.#knownNodes) {
      this.#knownNodes = nodes.size;
      this.#lastJoinMs = nowMs;
    }
    return nowMs - this.#lastJoinMs;
  }

  /** Most plans are empty, so the quorum is asked only when there seems to be work. */
  async #carryOut(plan: () => readonly PlannedCommand[]): Promise<void> {
    if (plan().length === 0) return;
    await this.#options.root.confirm();
    for (const command of plan()) {
      if (this.#rounds.isClosed) return;
      await this.#propose(command);
    }
  }

  async #propose({ name, args, reason }: PlannedCommand): Promise<void> {
    this.#options.logger.info({ command: name, args, reason }, 'controller proposes a command');
    await this.#options.root.propose(name, args);
    if (name === 'SetNodeState' && args.state === 'down') {
      this.#options.monitor.noteDown(args.nodeId, this.#options.clock.monotonicMs());
    }
  }

  #report(error: unknown): void {
    // Losing the leadership during a round is normal. The next leader continues.
    if (hasCode(error, 'NOT_LEADER', 'OUTCOME_UNKNOWN')) return;
    this.#options.logger.warn({ error }, 'controller round failed; will retry');
  }
}
