import { hasCode, required } from '@azimuth/common';
import type { Clock, Logger, StoreError } from '@azimuth/common';
import type { LogPosition, MetadataDriver, RaftMembership } from '@azimuth/raft';
import { isSound } from '@azimuth/records';
import type { GroupMembership, MetadataStatus, ReplicaIntegrity } from '@azimuth/records';
import { JobRunner } from '@azimuth/runtime';
import type { JobHost } from '@azimuth/runtime';

import type { AnyEndpoint } from '../group-endpoint';
import { viewsOf } from '../membership/group-view';
import { isHeldByOthers } from '../membership/log-holders';
import type { FindingsLog } from './findings-log';
import { majorityPast, requireMajorityHalted } from './halted-replicas';
import type { Replicas } from './halted-replicas';
import { judgeReplica } from './replica-verdict';
import type { ReplicaVerdict } from './replica-verdict';

const COMPARE_INTERVAL_MS = 10_000;
const STEP_MS = 1_000;
/** A group without a new entry for this long is idle. Its replicas are then at the same index. */
const IDLE_MS = 15_000;
/** Speed limit of a scrub. The state of a metadata node is small. */
const SCRUB_BYTES_PER_SECOND = 16 * 1024 * 1024;
/** A scrub pauses this many times as long as its last step took, so it backs off under load. */
const PAUSE_FACTOR = 12;
const PAUSE_MS_MAX = 250;

export interface IntegrityGuardOptions {
  readonly nodeId: string;
  readonly endpoints: () => readonly AnyEndpoint[];
  readonly driver: Pick<
    MetadataDriver,
    'rebuildReplica' | 'isRunning' | 'verifyLog' | 'verifySnapshots' | 'verifyVotes'
  >;
  /** The scrub period: all of this node's metadata is read and verified once in this time. */
  readonly periodMs: number;
  readonly findings: FindingsLog;
  /** Returns the statuses of the other voters, omitting those that do not respond. */
  readonly fetchPeerStatuses: () => Promise<readonly MetadataStatus[]>;
  /** Called when a record of `group` fails its checksum. The replica cannot be used any more. */
  readonly onCorrupt: (group: string, error: StoreError) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Scrubs all data of a metadata node, and compares its replicas with those of the other nodes.
 *
 * G1 A replica is outvoted when a majority has a different state at the same log index. It stops
 *    serving, drops its state and gets a new one from its leader.
 * G2 It drops its state only while the other nodes have all its log entries, because an entry that
 *    it acknowledged may exist on only one other disk.
 * G3 A replica cannot vote while it recovers lost data. So, to keep a quorum, a node starts no such
 *    repair while a replica of another node is damaged.
 * G4 A replica that fails to apply an entry which a majority has applied counts as outvoted.
 * G5 So does a replica with a corrupt file, if two other voters exist. It reports its own damage
 *    before it checks its peers for theirs (G3), so two replicas are never dropped at once.
 */
export class IntegrityGuard {
  readonly #options: IntegrityGuardOptions;
  readonly #stop = new AbortController();
  readonly #idle = new Map<string, { index: number; sinceMs: number; period: number }>();
  #verdicts: ReadonlyMap<string, ReplicaVerdict> = new Map();
  #running: Promise<unknown> = Promise.resolve();
  #scrubsCompleted = 0;
  #scrubEndedMs: number | null = null;

  constructor(options: IntegrityGuardOptions) {
    this.#options = options;
  }

  /** By Raft group, the result of last comparing this node's replica with its peers'. */
  get verdicts(): ReadonlyMap<string, ReplicaVerdict> {
    return this.#verdicts;
  }

  /** Number of complete scrubs of log, votes and snapshots since startup. */
  get scrubsCompleted(): number {
    return this.#scrubsCompleted;
  }

  /** When the last scrub ended, by the wall clock; null before the first. */
  get scrubEndedMs(): number | null {
    return this.#scrubEndedMs;
  }

  start(): void {
    const { periodMs, clock, logger } = this.#options;
    const compareMs = Math.min(COMPARE_INTERVAL_MS, periodMs);
    const jobs = [
      { name: 'compare-replicas', intervalMs: compareMs, run: () => this.compare() },
      { name: 'scan-state', intervalMs: STEP_MS, run: () => this.scanStates() },
      { name: 'scrub-log', intervalMs: periodMs, run: () => this.scrub() },
    ].map((job) => ({ ...job, retryMs: job.intervalMs, isDelayed: true }));
    const host: JobHost = {
      clock,
      logger,
      beatMs: STEP_MS,
      onFailure: (error, fields) => logger.warn({ ...fields, error }, 'integrity check failed'),
    };
    this.#running = new JobRunner(jobs, host).run(this.#stop.signal);
  }

  async close(): Promise<void> {
    this.#stop.abort(new Error('node stops'));
    await this.#running;
  }

  /** Rebuilds each local replica whose state differs from that of the majority (G1). */
  async compare(): Promise<void> {
    const { nodeId, logger } = this.#options;
    const endpoints = this.#options.endpoints();
    const tails = new Map(
      endpoints.map(({ name, group }) => {
        const { commitIndex, term } = group.status();
        return [name, { index: commitIndex, term }] as const;
      }),
    );
    const corrupt = endpoints.filter(({ group }) => group.hasCorruptFile());
    const peers = await this.#options.fetchPeerStatuses();
    const verdicts = new Map<string, ReplicaVerdict>();
    for (const endpoint of endpoints) {
      const { voters, outgoing } = endpoint.group.membership().configuration;
      if (voters.length < 2 || outgoing !== null) continue;
      const replicas = new Map([[nodeId, integrityOf(endpoint)]]);
      for (const peer of peers) {
        const found = peer.groups.find(({ group }) => group === endpoint.name)?.integrity;
        if (found !== undefined && voters.includes(peer.nodeId)) replicas.set(peer.nodeId, found);
      }
      const verdict = judgeReplica(nodeId, replicas, voters.length);
      verdicts.set(endpoint.name, verdict);
      const isLeftBehind = await this.#stepDownIfLeftBehind(endpoint, peers);
      if (verdict.kind !== 'agrees') {
        logger.error({ group: endpoint.name, ...verdict }, 'metadata replicas differ');
      }
      const isOtherDamaged = [...replicas].some(([id, each]) => id !== nodeId && !isSound(each));
      const isCorrupt = voters.length > 2 && corrupt.includes(endpoint);
      if (!(verdict.kind === 'outvoted' || isLeftBehind || isCorrupt) || isOtherDamaged) continue;
      const tail = required(tails.get(endpoint.name), 'tail');
      const views = viewsOf(peers).filter(({ group }) => group === endpoint.name);
      const leaders = [...views, ...this.#ownView(endpoint)];
      // A rebuild discards our log, so peers must hold its entries. Startup checks that again.
      if (isHeldByOthers(nodeId, tail, leaders)) await this.#rebuild(endpoint.name);
    }
    this.#verdicts = verdicts;
  }

  /**
   * Makes all replicas of a Raft group skip a log entry that a majority failed to apply.
   *
   * @throws StoreError PRECONDITION_FAILED; as `RaftGroup.skipEntry`
   */
  async skipEntry(endpoint: AnyEndpoint, entry: LogPosition): Promise<void> {
    const { group } = endpoint;
    if (!endpoint.isLeader) throw endpoint.notLeader();
    if (group.failedEntry()?.index === entry.index) {
      const replicas = this.#replicasOf(endpoint, await this.#options.fetchPeerStatuses());
      requireMajorityHalted(entry.index, replicas, endpoint.voters.length);
    }
    await group.skipEntry(entry);
  }

  /**
   * Returns true if this replica failed to apply a log entry that a majority has applied (G4). If
   * it is the leader, it then hands the leadership to a member of that majority.
   */
  async #stepDownIfLeftBehind(
    endpoint: AnyEndpoint,
    peers: readonly MetadataStatus[],
  ): Promise<boolean> {
    const { group } = endpoint;
    const failed = group.failedEntry();
    if (failed === null) return false;
    const { voters } = group.membership().configuration;
    const [successor] = majorityPast(
      failed.index,
      this.#replicasOf(endpoint, peers),
      voters.length,
    );
    if (successor !== undefined && endpoint.isLeader) await group.transferLeadership(successor);
    return successor !== undefined;
  }

  #replicasOf({ name, group }: AnyEndpoint, peers: readonly MetadataStatus[]): Replicas {
    const own = { ...group.status(), group: name, failedEntry: group.failedEntry() ?? undefined };
    const { voters } = group.membership().configuration;
    return new Map(
      [{ nodeId: this.#options.nodeId, groups: [own] }, ...peers]
        .filter(({ nodeId }) => voters.includes(nodeId))
        .flatMap(({ nodeId, groups }) =>
          groups.filter((each) => each.group === name).map((each) => [nodeId, each] as const),
        ),
    );
  }

  /** Runs the periodic full read of each Raft group's records, by which replicas are compared. */
  async scanStates(): Promise<void> {
    for (const { name, machine } of this.#options.endpoints()) {
      if (this.#isIdleAndDue(name, machine.lastApplied())) machine.stateScan.begin();
      try {
        await machine.stateScan.read(this.#createThrottle());
      } catch (error) {
        if (!hasCode(error, 'STATE_CORRUPT')) throw error;
        this.#options.onCorrupt(name, error);
      }
    }
  }

  /** Reads log, votes and snapshots once and verifies their checksums. */
  async scrub(): Promise<void> {
    const { driver, clock } = this.#options;
    const throttle = this.#createThrottle();
    driver.verifyVotes();
    await driver.verifyLog(throttle);
    await driver.verifySnapshots(throttle);
    this.#scrubsCompleted += 1;
    this.#scrubEndedMs = clock.wallMs();
  }

  #ownView({ group }: AnyEndpoint): Parameters<typeof isHeldByOthers>[2] {
    const { role, term } = group.status();
    if (role !== 'leader') return [];
    return [{ leader: this.#options.nodeId, term, membership: membershipOf(group.membership()) }];
  }

  async #rebuild(group: string): Promise<void> {
    const { findings, driver } = this.#options;
    if (!driver.isRunning || !findings.mayRebuild(group)) return;
    findings.add({ group, problem: 'replica', remedy: 'peers' });
    await driver.rebuildReplica(group);
  }

  /** True once per period for an idle Raft group, where no new log entry starts a state scan. */
  #isIdleAndDue(name: string, index: number): boolean {
    const { clock, periodMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const period = Math.floor(clock.wallMs() / periodMs);
    const known = this.#idle.get(name);
    if (known?.index !== index) {
      this.#idle.set(name, { index, sinceMs: nowMs, period: known?.period ?? -1 });
      return false;
    }
    if (known.period === period || nowMs - known.sinceMs < Math.min(IDLE_MS, periodMs))
      return false;
    known.period = period;
    return true;
  }

  /** Returns the throttle to await after each step of one scan or scrub. */
  #createThrottle(): (bytes: number) => Promise<void> {
    const { clock } = this.#options;
    let resumedMs = clock.monotonicMs();
    return async (bytes) => {
      const yieldMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (clock.monotonicMs() - resumedMs));
      await clock.sleep(
        Math.max(yieldMs, (bytes / SCRUB_BYTES_PER_SECOND) * 1_000),
        this.#stop.signal,
      );
      resumedMs = clock.monotonicMs();
    };
  }
}

export function membershipOf(membership: RaftMembership): GroupMembership {
  const { configuration, configurationIndex, isSettled, members } = membership;
  const { voters, learners } = configuration;
  return { configurationIndex, voters, learners, isSettled, members };
}

/** Returns a local replica's state hashes and corruption flags, for comparison with its peers. */
export function integrityOf({ group, machine }: AnyEndpoint): ReplicaIntegrity {
  return {
    isDamaged: group.status().isDamaged,
    hasRottenFile: group.hasCorruptFile(),
    applyVersion: machine.applyVersion,
    digests: machine.digests,
    stateScans: machine.stateScan.recent,
  };
}
