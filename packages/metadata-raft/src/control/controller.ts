import type { RootCommandSet } from '@azimuth/catalog';
import { hasCode, untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import type { ClusterMap, ClusterSettings, StorageNodeEntry } from '@azimuth/placement';
import type { PortState } from '@azimuth/rpc';
import { JobRunner } from '@azimuth/runtime';

import type { GroupEndpoint } from '../group-endpoint';
import { FAILED_PROBE, planNodes } from './control-plan';
import type { ControlInput, PlannedCommand } from './control-plan';
import type { NodeMonitor } from './node-monitor';
import { PlacementControl } from './placement-control';
import { Planner } from './planner';

const ROUND_MS = 500;
/** A control loop this late was stalled and may have missed heartbeats, so timeouts restart. */
const STALL_MS = 1_000;
/** Delay before probing a disconnected node: a dying process may still have its port open. */
const PROBE_DELAY_MS = 20;
/** Maximum time between runs of the `placement` job. The control loop normally wakes it sooner. */
const PLACEMENT_INTERVAL_MS = 3_600_000;

export interface ControllerOptions {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly driver: { readonly isQuiesced: boolean };
  readonly monitor: NodeMonitor;
  readonly settings: ClusterSettings;
  readonly heartbeatTimeoutMs: number;
  readonly steadyMs: number;
  /** Downtime after which a node's shards are rebuilt elsewhere, unless its whole zone is down. */
  readonly nodeGraceMs: number;
  /** Checks whether the process of the node runs. Never rejects. */
  readonly probe: (node: StorageNodeEntry) => Promise<PortState>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The cluster's control loop, run by the root Raft group's leader. It confirms its leadership with
 * a quorum before deciding, so a partitioned leader cannot mark healthy nodes down.
 */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #rounds: JobRunner;
  readonly #createdMs: number;
  #listeningSinceMs: number | null = null;
  #lastRoundMs = 0;
  #registeredMs: ReadonlyMap<string, number> = new Map();
  /** Ids of the storage processes that refused a connection since the control loop last ran. */
  #ended = new Set<string>();
  /** Result of the last probe of storage nodes, sent when their whole zone seemed to be down. */
  #probed: ControlInput['probed'];
  /** Callers that wait for the next iteration of the control loop to start and finish. */
  #waiting: (() => void)[] = [];
  /** Resolves the `runRound` calls that now only wait for placement group planning to finish. */
  #waitingForPlan: (() => void)[] = [];
  readonly #planner: Planner;
  readonly #placement: PlacementControl;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#createdMs = options.clock.monotonicMs();
    const job = {
      name: 'control',
      get intervalMs() {
        return options.driver.isQuiesced ? untilBeatMs(options.clock) : ROUND_MS;
      },
      run: () => this.#runAwaitedRound(),
    };
    this.#planner = new Planner(options.logger);
    this.#placement = new PlacementControl({
      ...options,
      planner: this.#planner,
      propose: (command) => this.#propose(command),
    });
    const placement = {
      name: 'placement',
      intervalMs: PLACEMENT_INTERVAL_MS,
      isDelayed: true,
      run: () => this.#runPlacement(),
    };
    this.#rounds = new JobRunner([job, placement], {
      clock: options.clock,
      logger: options.logger,
      onFailure: (error) => this.#report(error),
    });
  }

  start(): void {
    this.#options.root.group.onLeadershipChange(() => this.wake());
    this.#rounds.start();
  }

  /** Runs the control loop now instead of at its next interval. */
  wake(): void {
    this.#rounds.wake('control');
  }

  /** Runs the control loop now, and resolves when that run has ended, even if it failed. */
  runRound(): Promise<void> {
    if (this.#rounds.isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.wake();
    });
  }

  /** Probes whether a storage node's process has exited, ahead of the heartbeat timeout. */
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
   * Probes the storage nodes of a zone whose metadata node is unresponsive. Followers probe too: if
   * that node was the Raft leader, its successor then knows at once which storage nodes are down.
   */
  suspectZone(zone: string): void {
    const { root, clock, probe } = this.#options;
    if (this.#rounds.isClosed) return;
    const startedMs = clock.monotonicMs();
    const nodes = [...root.commands.state.all('node')].filter(
      (node) => node.zone === zone && node.state === 'up',
    );
    void Promise.all(nodes.map(probe)).then((states) => {
      const unresponsive = nodes.filter((_, index) => states[index] !== 'responds');
      this.#probed = {
        startedMs,
        unresponsive: new Set(unresponsive.map(({ incarnation }) => incarnation)),
      };
      this.wake();
    });
  }

  async close(): Promise<void> {
    for (const resolve of [...this.#waiting, ...this.#waitingForPlan]) resolve();
    const closed = this.#rounds.close();
    this.#planner.stop();
    await closed;
  }

  async #runAwaitedRound(): Promise<void> {
    const waiting = this.#waiting.splice(0);
    try {
      await this.#runRound();
      if (this.#rounds.isClosed || !this.#options.root.isLeader || !this.#placement.isDue()) return;
      this.#waitingForPlan.push(...waiting.splice(0));
      this.#rounds.wake('placement');
    } finally {
      for (const resolve of waiting) resolve();
    }
  }

  /** Plans placement groups, in a separate job so that it cannot delay failure detection. */
  async #runPlacement(): Promise<void> {
    const waiting = this.#waitingForPlan.splice(0);
    try {
      if (this.#listeningSinceMs !== null) await this.#placement.run();
    } finally {
      for (const resolve of waiting) resolve();
    }
  }

  async #runRound(): Promise<void> {
    const { root, monitor, clock, settings } = this.#options;
    if (!root.isLeader) {
      this.#listeningSinceMs = null;
      this.#planner.stop();
      return;
    }
    const startedMs = clock.monotonicMs();
    const isStalled = startedMs - this.#lastRoundMs > ROUND_MS + STALL_MS;
    this.#lastRoundMs = startedMs;
    if (this.#listeningSinceMs === null) {
      monitor.clear();
      // We just became leader. The outage that took the old leader may have hit storage nodes too,
      // so probe them, except right after startup, when they may still be opening their disks.
      if (startedMs - this.#createdMs > this.#options.heartbeatTimeoutMs) {
        for (const { nodeId } of root.commands.state.all('node')) this.suspect(nodeId, 0);
      }
      this.#placement.beginTerm();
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

  /** Proposes the commands that `plan` returns, once a quorum confirms that we still lead. */
  async #carryOut(plan: () => readonly PlannedCommand[]): Promise<void> {
    if (plan().length === 0) return;
    await this.#options.root.confirm();
    for (const command of plan()) await this.#propose(command);
  }

  async #propose({ name, args, reason }: PlannedCommand): Promise<void> {
    if (this.#rounds.isClosed) return;
    this.#options.logger.info({ command: name, args, reason }, 'controller proposes a command');
    await this.#options.root.propose(name, args);
    if (name === 'SetNodeState' && args.state === 'down') {
      const { monitor, clock } = this.#options;
      const isOnlySuspected = reason === FAILED_PROBE;
      monitor.noteDown(args.nodeId, clock.monotonicMs(), { isOnlySuspected });
    }
  }

  #report(error: unknown): void {
    // Losing the leadership during a round is normal. The next leader continues.
    if (hasCode(error, 'NOT_LEADER', 'OUTCOME_UNKNOWN')) return;
    this.#options.logger.warn({ error }, 'controller round failed; will retry');
  }
}
