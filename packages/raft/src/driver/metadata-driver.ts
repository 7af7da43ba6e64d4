import { assert, getOrAdd, hasCode, required, StoreError, sumOf } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import type { Handshake } from '@azimuth/records';

import { DEFAULT_RAFT_CONFIG } from '../core/config';
import type { RaftConfig } from '../core/config';
import { configurationOf } from '../core/configuration-entry';
import { isMember, membersOf } from '../core/membership';
import { hasEntries } from '../core/message';
import type { ConfigurationRecord, LogPosition, Message, NodeId } from '../core/message';
import { votersOf } from '../core/quorum';
import { RaftNode } from '../core/raft-node';
import { higherOf, NO_FLOOR } from '../core/vote-floor';
import type { LogDisk } from '../disk/log-disk';
import type { VolumeReserve } from '../disk/volume-reserve';
import type { GroupWrite } from '../log/log-storage';
import { Wal } from '../log/wal';
import type { WalOptions } from '../log/wal';
import { SnapshotStore } from '../snapshot/snapshot-store';
import type {
  GroupMessage,
  RaftTransport,
  SnapshotRequest,
  SnapshotResponse,
  TransportReceiver,
} from '../transport/transport';
import { firstWriteOf } from './child-group';
import type { ChildSeed } from './child-group';
import { scheduleEarlyElection } from './early-election';
import { FailureDetector } from './failure-detector';
import type { GroupHost } from './group-host';
import { GroupRecovery, isMajority } from './group-recovery';
import type { GroupRecoveryOptions } from './group-recovery';
import type { GroupParts } from './group-snapshots';
import { DriverGroup } from './raft-group';
import { groupsToRebuild, markForRebuild } from './rebuild-marks';
import { SkippedEntries } from './skipped-entries';
import type { RaftGroup, StateMachine } from './state-machine';
import { Ticker } from './ticker';

export interface MetadataDriverOptions extends GroupRecoveryOptions {
  /** Opens a group's snapshot directory, on its database's file system to allow hard links. */
  readonly openSnapshotDisk: (group: string) => Promise<LogDisk>;
  /** Hooks for the Raft groups that are created by splits and move between nodes. */
  readonly children?: {
    /** The Raft groups created at bootstrap. The driver opens those that it has not dropped. */
    readonly initial?: readonly string[];
    /** Whether to host a new Raft group if this node missed its parent's split. Default: true. */
    readonly isWanted?: (group: string) => boolean;
    /**
     * Opens a Raft group's state machine; the driver does not close it. After a crash,
     * `crashedLogStart` is the Raft log's start index. If there is a snapshot at or after that
     * index, `open` may discard the stored state: the driver rebuilds it from snapshot and log.
     */
    readonly open: (group: string, crashedLogStart?: number) => Promise<StateMachine>;
    readonly onAdded: (name: string, group: RaftGroup) => void;
  };
  readonly transport: RaftTransport;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Called when the disk failed or the state is wrong. The node acknowledges nothing any more, and
   * the process must exit. Called at most once.
   */
  readonly onFatal: (error: unknown) => void;
  /** The volume with the log, the state and the snapshots. Default: unlimited free space. */
  readonly volume?: Pick<VolumeReserve, 'spaceLevel' | 'hasSpaceFor' | 'unneededBytes'>;
  /** Runs `callback` after the work that is already queued in this turn of the event loop. */
  readonly defer?: (callback: () => void) => void;
  readonly raft?: RaftConfig;
  readonly tickMs?: number;
  /** Idle time after which the node slows its Raft ticks and heartbeats. Default: never. */
  readonly quiesceAfterMs?: number | undefined;
  /** A peer that misses its heartbeats for this long is suspected. Default: `SILENCE_MS`. */
  readonly silenceMs?: number;
  /** Called when the failure detector starts or stops suspecting that a peer is down. */
  readonly onSuspicion?: (peer: NodeId, isSuspected: boolean) => void;
  /** Filters incoming Raft messages: returns false to drop one. */
  readonly admits?: (group: string, node: RaftNode, message: Message) => boolean;
  readonly compactionBytesMin?: number;
  /** Log bytes beyond the snapshot at which proposals fail. Default: 6 × `compactionBytesMin`. */
  readonly logBytesMax?: number;
  /** Limit on the log bytes, over all Raft groups, kept so that a down member can catch up. */
  readonly keptLogBytes?: number;
  readonly trailingEntries?: number;
  readonly wal?: Pick<WalOptions, 'segmentBytesMax' | 'cacheBytesMax' | 'groupBytesTarget'>;
  /** Observes every WAL batch before it is written, for invariant checks in tests. */
  readonly onWrite?: (batch: readonly GroupWrite[]) => void;
}

const TICK_MS = 100;
/** Default time without a message after which a peer is suspected: three heartbeats. */
export const SILENCE_MS = 600;
const TICKS_PER_CHECKPOINT = 5;
/** Delay before a WAL write is retried after DISK_FULL. */
const FULL_RETRY_MS = 100;
export const COMPACTION_BYTES_MIN = 16 * 1024 * 1024;
export const KEPT_LOG_BYTES = 1024 * 1024 * 1024;
/** While a follower is catching up, the retained log may grow to this many times `keptLogBytes`. */
const CATCH_UP_FACTOR = 8;
/** Default Raft log limit, as a multiple of `compactionBytesMin`. It bounds startup replay. */
const LOG_SNAPSHOTS_MAX = 6;
const TRAILING_ENTRIES = 4096;

/**
 * Runs all groups of one node over one log. Each round collects the writes of all groups, makes
 * them durable with one sync, sends messages, and applies entries. The next batch is collected
 * during a sync. Messages that do not depend on durable state are sent at once, so a leader writes
 * and replicates in parallel.
 */
export class MetadataDriver implements TransportReceiver {
  readonly #options: MetadataDriverOptions;
  readonly #defer: (callback: () => void) => void;
  readonly #groups = new Map<string, DriverGroup>();
  readonly #failureDetector: FailureDetector;
  readonly #ticker: Ticker;
  /**
   * By Raft group, opened or not: the log position that a candidate must have reached to get our
   * vote. Comparing with our own log is not enough, as it may have lost committed entries.
   */
  readonly #floors = new Map<string, LogPosition>();
  /** Raft groups created or deleted on this node. Log replay must not create them again. */
  readonly #children = new Set<string>();
  /** Queued WAL writes, such as dropping a Raft group: the WAL takes one write at a time. */
  readonly #sideWrites: (() => Promise<void>)[] = [];
  #storage: Wal | null = null;
  #state: 'new' | 'running' | 'failed' | 'closed' = 'new';
  #isTurnScheduled = false;
  #syncing: Promise<void> | null = null;
  #isCheckpointDue = false;
  #isVoteCheckDue = false;
  #ticks = 0;

  constructor(options: MetadataDriverOptions) {
    const isInitialMember = options.voters.includes(options.nodeId);
    assert(isInitialMember || options.whenEmpty === 'join', 'this node is not a voter');
    this.#options = options;
    this.#defer = options.defer ?? ((callback) => options.clock.defer(callback));
    const { silenceMs = SILENCE_MS, tickMs = TICK_MS, quiesceAfterMs = Infinity } = options;
    const silenceTicks = Math.ceil(silenceMs / tickMs);
    this.#failureDetector = new FailureDetector(silenceTicks, (peer, isSuspected) => {
      if (isSuspected) this.#replaceLeader(peer);
      options.onSuspicion?.(peer, isSuspected);
    });
    this.#ticker = new Ticker({
      clock: options.clock,
      tickMs,
      quiesceAfterMs,
      tick: (isHeartbeatDue) => this.#guard(() => this.#tick(isHeartbeatDue)),
      isSettled: () =>
        !this.#failureDetector.isAnyLate &&
        [...this.#groups.values()].every(({ node }) => node.isSteady),
      expectedPeers: () => this.#peers().filter((peer) => this.#isExpected(peer)),
      wakePeers: () => {
        const hub = this.#hub();
        const peers = hub === undefined || hub === options.nodeId ? this.#peers() : [hub];
        for (const peer of peers) if (peer !== null) options.transport.wake(peer);
      },
    });
  }

  /** Adds a Raft group before {@link start}. Groups that split off it are opened automatically. */
  addGroup(name: string, stateMachine: StateMachine): RaftGroup {
    assert(this.#state === 'new' && !this.#groups.has(name), `group ${name} cannot be added`);
    return this.#add(name, stateMachine);
  }

  #add(name: string, stateMachine: StateMachine): DriverGroup {
    const group = new DriverGroup(name, stateMachine);
    this.#groups.set(name, group);
    group.onLeadershipChange(() => this.unquiesce());
    return group;
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  /** True while the cluster is idle and healthy, and Raft ticks slowly. See {@link Ticker}. */
  get isQuiesced(): boolean {
    return this.#ticker.isQuiesced;
  }

  /** Takes all metadata nodes' Raft timers out of their slow idle mode, to detect failures soon. */
  unquiesce(): void {
    this.#ticker.unquiesce();
  }

  woken(): void {
    if (this.#hub() === this.#options.nodeId) this.#ticker.relay();
    else this.#ticker.wake();
  }

  /**
   * Returns the node that tells all peers to leave Raft's idle mode: the root Raft group's leader,
   * or null if unknown. Undefined if that group has no learners, as no relay is needed then.
   */
  #hub(): NodeId | null | undefined {
    const root = this.#groups.get('root')?.node;
    return root !== undefined && root.state.configuration.learners.size > 0
      ? root.leader
      : undefined;
  }

  /** The id of this node's WAL, which changes if the disk is replaced. Empty before `start`. */
  get incarnation(): string {
    return this.#storage?.incarnation ?? '';
  }

  /** Extra disk space that LSM compaction may need: it cannot free files that snapshots hold. */
  get snapshotBytes(): number {
    if (!this.isRunning) return 0;
    return sumOf(Array.from(this.#groups.values(), ({ snapshots }) => snapshots.rewrittenBytes));
  }

  /**
   * Opens the log, recovers the state machines from it, and starts the transport.
   *
   * @throws StoreError STATE_CORRUPT, LOG_CORRUPT if this node cannot safely resume from its disk
   */
  async start(): Promise<void> {
    assert(this.#state === 'new', 'a driver starts once');
    const { disk, whenEmpty, wal: walOptions, transport, logger, nodeId } = this.#options;
    const incarnation = this.#options.random.bytes(16).toString('hex');
    const { wal, condition } = await Wal.open({ disk, whenEmpty, incarnation, ...walOptions });
    this.#storage = wal;
    this.#isVoteCheckDue = true;
    if (condition === 'damaged') {
      this.#options.onFinding?.({ group: null, problem: 'log', remedy: 'peers' });
      logger.error(
        { nodeId },
        'Raft log lost acknowledged entries; not voting until it is restored from peers',
      );
    }
    const host = this.#makeHost(wal);
    const recovery = new GroupRecovery(this.#options, wal);
    const { openSnapshotDisk, random, children } = this.#options;
    const marked = await groupsToRebuild(disk);
    for (const name of new Set([...(children?.initial ?? []), ...wal.groups()])) {
      if (this.#groups.has(name) || wal.isDropped(name)) continue;
      const logStart = this.#options.wasCleanShutdown ? undefined : wal.group(name).snapshotIndex();
      children?.onAdded(name, this.#add(name, await children.open(name, logStart)));
    }
    for (const group of this.#groups.values()) {
      const { name, stateMachine } = group;
      const store = await SnapshotStore.open(await openSnapshotDisk(name), random);
      const configuration = await recovery.recover({ name, stateMachine, store }, marked.has(name));
      const skipped = await SkippedEntries.open(disk, name);
      this.#startGroup(group, { host, log: wal.group(name), store }, configuration, skipped);
    }
    this.#state = 'running';
    transport.start(this);
    this.#ticker.start();
    this.#wake();
  }

  /**
   * Stops this node. At the next startup, it drops its replica of the group `name` and fetches a
   * new one from the leader. For a replica that differs from the majority of the others.
   *
   * @throws StoreError DISK_FENCED
   */
  async rebuildReplica(name: string): Promise<void> {
    const group = this.#groups.get(name);
    assert(group !== undefined, 'no such group');
    const { disk, nodeId } = this.#options;
    const { configuration } = group.node.membership();
    assert(!isMajority(nodeId, configuration), 'nobody else has the group');
    await markForRebuild(disk, name);
    const reason = 'the replica differs from its peers';
    this.#fail(new StoreError('STATE_CORRUPT', { group: name, reason }));
  }

  /**
   * Starts an empty replica of a Raft group, for its leader to fill. Does nothing while a local
   * group is splitting, because the split may create the same replica; call it again later.
   */
  async openGroup(name: string): Promise<void> {
    const isSplitting = [...this.#groups.values()].some((group) => group.isSplitting);
    if (!this.isRunning || isSplitting || this.#groups.has(name)) return;
    this.#children.add(name);
    const wal = required(this.#storage, 'log');
    await this.#addChild(wal, name, null).catch((error: unknown) => this.#fail(error));
  }

  /**
   * Stops a replica at once and drops its log. The caller must delete its state and snapshots.
   *
   * @throws StoreError UNAVAILABLE when the driver stops first
   */
  async dropGroup(name: string): Promise<void> {
    const group = required(this.#groups.get(name), 'group');
    const wal = required(this.#storage, 'log');
    this.#children.add(name);
    this.#groups.delete(name);
    this.#floors.delete(name);
    try {
      await group.close();
      await this.#enqueueWrite(() => wal.drop(name));
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  /** Returns the last log position of each Raft group whose replica was deleted from this node. */
  droppedEnds(): [string, LogPosition][] {
    const all = this.#storage?.groups().map((name) => [name, this.#storage?.droppedAt(name)]);
    return (all ?? []).filter((pair): pair is [string, LogPosition] => pair[1] !== undefined);
  }

  isDropped(name: string): boolean {
    return this.#storage?.isDropped(name) === true;
  }

  /** The ends of the logs of all groups. Call this after {@link start}. */
  logs(): Handshake['logs'] {
    return Array.from(this.#groups, ([group, { node }]) => ({
      group,
      ...node.logEnds(),
      hasLeader: node.leader !== null,
      voters: [...votersOf(node.state.configuration)],
    }));
  }

  setVoteFloor(group: string, floor: LogPosition): void {
    this.#floors.set(group, floor);
    const dropped = this.#storage?.droppedAt(group) ?? NO_FLOOR;
    this.#groups.get(group)?.node.setVoteFloor(higherOf(floor, dropped));
  }

  /** Requests a check of the stored terms and votes. A corrupt copy is written again. */
  verifyVotes(): void {
    this.#isVoteCheckDue = true;
    this.#wake();
  }

  /**
   * Verifies the whole WAL while it is in use. If it is corrupt, every Raft group takes a snapshot
   * and compacts its log, so that the corrupt segment can be deleted.
   */
  async verifyLog(throttle: (bytes: number) => Promise<void>): Promise<void> {
    if (this.#state !== 'running' || this.#storage === null) return;
    if (await this.#storage.verify(throttle)) return;
    this.#options.logger.error({ nodeId: this.#options.nodeId }, 'Raft log is corrupt');
    this.#options.onFinding?.({ group: null, problem: 'log', remedy: 'local' });
    for (const { snapshots } of this.#groups.values()) snapshots.request('keep-nothing');
    this.#wake();
  }

  /** Verifies the snapshot files of all groups once. See {@link GroupSnapshots.verify}. */
  async verifySnapshots(throttle: (bytes: number) => Promise<void>): Promise<void> {
    for (const group of this.#groups.values()) {
      if (this.#state === 'running') await group.snapshots.verify(throttle);
    }
  }

  receive(messages: readonly GroupMessage[]): void {
    if (this.#state !== 'running') return;
    this.#guard(() => {
      for (const { group: name, message } of messages) {
        const group = this.#groups.get(name);
        if (message.to !== this.#options.nodeId) {
          this.#options.logger.warn(
            { group: name, to: message.to },
            'Raft message for another node',
          );
          continue;
        }
        // This node has not opened its replica yet, or has dropped it.
        if (group === undefined) continue;
        this.#failureDetector.hear(message.from);
        this.#ticker.hear(message.from);
        // Drop appends on a full disk, to keep the remaining space for votes. The leader resends.
        if (hasEntries(message) && this.#options.volume?.spaceLevel === 'exhausted') continue;
        if (this.#options.admits?.(name, group.node, message) === false) continue;
        if (message.type === 'PreVote' && message.from < message.to) group.node.yieldTo(message);
        group.node.step(message);
        group.noteStatus();
      }
      this.#wake();
    });
  }

  disconnected(from: NodeId): void {
    if (this.#state !== 'running') return;
    this.unquiesce();
    this.#failureDetector.excuse(from);
    this.#replaceLeader(from);
  }

  /** Node `from` seems dead: starts elections in the groups it led, without the usual timeout. */
  #replaceLeader(from: NodeId): void {
    for (const group of this.#groups.values()) {
      if (group.node.forgetLeader(from)) this.#campaignEarly(group, from);
    }
  }

  /** Campaigns ahead of the election timeout. PreVote keeps this from deposing a live leader. */
  seekLeaders(): void {
    for (const group of this.#groups.values()) this.#campaignEarly(group, null);
  }

  #campaignEarly(group: DriverGroup, lost: NodeId | null): void {
    scheduleEarlyElection(group.node, lost, this.#options.clock, () => {
      if (this.#state !== 'running' || group.isClosed) return;
      this.#guard(() => group.node.campaign());
      this.#wake();
    });
  }

  async receiveSnapshot(request: SnapshotRequest): Promise<SnapshotResponse> {
    const group = this.#groups.get(request.group);
    if (group === undefined || this.#state !== 'running') throw new StoreError('UNAVAILABLE');
    return group.exchange.receive(request);
  }

  /** Stops all groups and the transport, and closes the log after the current write. Idempotent. */
  async close(): Promise<void> {
    if (this.#state === 'closed') return;
    const wasFailed = this.#state !== 'running';
    this.#state = 'closed';
    this.#ticker.stop();
    await this.#options.transport.close();
    for (const refuse of this.#sideWrites.splice(0)) await refuse();
    for (const group of this.#groups.values()) await group.close();
    await this.#syncing;
    if (wasFailed) await this.#storage?.abandon();
    else await this.#storage?.close();
  }

  #makeHost(wal: Wal): GroupHost {
    const { clock, logger, transport, raft = DEFAULT_RAFT_CONFIG } = this.#options;
    const { tickMs = TICK_MS, compactionBytesMin = COMPACTION_BYTES_MIN } = this.#options;
    const { keptLogBytes = KEPT_LOG_BYTES, volume } = this.#options;
    const electionMs = raft.electionTimeoutTicksMax * tickMs;
    return {
      clock,
      logger,
      readTimeoutMs: 2 * electionMs,
      transferTimeoutMs: 2 * electionMs,
      compactionBytesMin,
      trailingEntries: this.#options.trailingEntries ?? TRAILING_ENTRIES,
      logBytesMax: this.#options.logBytesMax ?? LOG_SNAPSHOTS_MAX * compactionBytesMin,
      mayKeepLog: (isCatchingUp) => {
        const budgetBytes = keptLogBytes * (isCatchingUp ? CATCH_UP_FACTOR : 1);
        return wal.sizeBytes <= Math.min(budgetBytes, volume?.unneededBytes ?? Infinity);
      },
      spaceLevel: () => volume?.spaceLevel ?? 'ample',
      hasSpaceFor: (sizeBytes) => volume?.hasSpaceFor(sizeBytes) ?? true,
      wake: () => this.#wake(),
      fail: (error) => this.#fail(error),
      hasGroup: (name) => this.#groups.has(name) || this.#children.has(name) || wal.isDropped(name),
      wantsChild: (name) => this.#options.children?.isWanted?.(name) ?? true,
      addChild: (name, seed) => this.#addChild(wal, name, seed),
      found: (finding) => this.#options.onFinding?.(finding),
      sendSnapshot: (to, request) => transport.sendSnapshot(to, request),
    };
  }

  /**
   * Creates and starts a replica of a Raft group. After a split, `seed` has the parent group's
   * snapshot. Writes the snapshot, then the log, and last the state machine, which can be rebuilt
   * from those two after a crash.
   */
  async #addChild(wal: Wal, name: string, seed: ChildSeed | null): Promise<void> {
    const { openSnapshotDisk, random, disk, logger } = this.#options;
    const children = required(this.#options.children, 'options for children');
    const stateMachine = await children.open(name);
    const store = await SnapshotStore.open(await openSnapshotDisk(name), random);
    if (seed !== null && store.newest === null) await store.clone(seed.manifest, seed.files);
    const isKnownLog = seed?.incarnations.includes(wal.incarnation) === true;
    const start = { isKnownLog, entries: seed?.entries ?? [] };
    await this.#enqueueWrite(() =>
      wal.write([firstWriteOf(name, wal.group(name), store.newest, start)]),
    );
    // Mark the new Raft group as durable. Its parent waits for that before applying more entries.
    this.#children.add(name);
    this.#wake();
    const recovery = new GroupRecovery(
      { ...this.#options, wasCleanShutdown: false, isStateSuspected: false },
      {
        group: (group) => wal.group(group),
        write: (batch) => this.#enqueueWrite(() => wal.write(batch)),
        forget: (...args) => this.#enqueueWrite(() => wal.forget(...args)),
      },
    );
    const configuration = await recovery.recover({ name, stateMachine, store }, false);
    const skipped = await SkippedEntries.open(disk, name);
    if (!this.isRunning) return;
    const group = this.#add(name, stateMachine);
    const parts = { host: this.#makeHost(wal), log: wal.group(name), store };
    this.#startGroup(group, parts, configuration, skipped);
    children.onAdded(name, group);
    logger.info({ group: name, isCloned: store.newest !== null }, 'started a replica');
    this.unquiesce();
    this.#campaignEarly(group, null);
  }

  /** Runs `write` between the regular WAL appends. @throws StoreError UNAVAILABLE once stopped */
  #enqueueWrite(write: () => Promise<void>): Promise<void> {
    const run = (): Promise<void> =>
      this.isRunning ? write() : Promise.reject(new StoreError('UNAVAILABLE'));
    if (!this.isRunning) return run();
    return new Promise((resolve, reject) => {
      this.#sideWrites.push(() => run().then(resolve, reject));
      this.#wake();
    });
  }

  #startGroup(
    group: DriverGroup,
    parts: Omit<GroupParts, 'node'>,
    configuration: ConfigurationRecord,
    skipped: SkippedEntries,
  ): void {
    const { nodeId, random, raft = DEFAULT_RAFT_CONFIG } = this.#options;
    const { log } = parts;
    const node = new RaftNode({
      id: nodeId,
      config: raft,
      configuration: configurationOf(configuration),
      random,
      log,
      hardState: log.hardState(),
      lastApplied: group.stateMachine.lastApplied(),
    });
    // Ignore errors after close: a dropped replica's files may be deleted while still being read.
    const fail = (error: unknown): void => (group.isClosed ? undefined : this.#fail(error));
    group.run({ ...parts, host: { ...parts.host, fail }, node }, skipped);
    this.setVoteFloor(group.name, this.#floors.get(group.name) ?? NO_FLOOR);
    // No other node can vote. Waiting for the election timeout would only delay startup.
    if (isMajority(nodeId, node.membership().configuration)) node.campaign();
  }

  /** Returns the other members of our Raft groups; none until this node is a member of one. */
  #peers(): NodeId[] {
    const all = Array.from(this.#groups.values(), ({ node }) => node.state.configuration);
    const peers = new Set(all.flatMap((each) => [...membersOf(each)]));
    return peers.delete(this.#options.nodeId) ? [...peers] : [];
  }

  /** True for a peer that should send heartbeats to this node, or respond to its heartbeats. */
  #isExpected(peer: NodeId): boolean {
    const ends = [peer, this.#options.nodeId];
    return [...this.#groups.values()].some(
      ({ node }) =>
        ends.includes(node.leader ?? '') &&
        ends.every((id) => isMember(node.state.configuration, id)),
    );
  }

  #tick(isHeartbeatDue: boolean): void {
    const { heartbeatTicks } = this.#options.raft ?? DEFAULT_RAFT_CONFIG;
    this.#ticks += 1;
    for (let left = isHeartbeatDue ? heartbeatTicks : 1; left > 0; left -= 1) {
      for (const group of this.#groups.values()) group.tick();
    }
    if (!this.isQuiesced) this.#failureDetector.tick((peer) => this.#isExpected(peer));
    if (this.isQuiesced || this.#ticks % TICKS_PER_CHECKPOINT === 0) {
      this.#isCheckpointDue = true;
      for (const name of this.#storage?.groupsToCompact() ?? []) {
        const snapshots = this.#groups.get(name)?.snapshots;
        if (snapshots?.isKeepingLog === false) snapshots.request('keep-needed');
      }
    }
    this.#wake();
  }

  #wake(): void {
    if (this.#isTurnScheduled || this.#state !== 'running') return;
    this.#isTurnScheduled = true;
    this.#defer(() => {
      this.#isTurnScheduled = false;
      if (this.#state === 'running') this.#guard(() => this.#turn());
    });
  }

  #turn(): void {
    for (const group of this.#groups.values()) {
      group.startTurn();
      this.#send(group, group.node.takeMessages());
    }
    this.#flush();
    this.#syncing ??= this.#sync()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#syncing = null;
      });
  }

  async #sync(): Promise<void> {
    const storage = this.#storage;
    assert(storage !== null);
    while (this.#state === 'running') {
      if (this.#isVoteCheckDue) await this.#checkVotes(storage);
      while (this.#sideWrites.length > 0) await this.#sideWrites.shift()?.();
      const work = [...this.#groups.values()].filter((group) => group.hasWork);
      if (work.length === 0) {
        if (!this.#isCheckpointDue) return;
        this.#isCheckpointDue = false;
        await storage.checkpoint();
        continue;
      }
      await this.#syncGroups(storage, work);
    }
  }

  async #checkVotes(storage: Wal): Promise<void> {
    this.#isVoteCheckDue = false;
    if (await storage.verifyVotes()) return;
    this.#options.logger.error(
      { nodeId: this.#options.nodeId },
      'one copy of the Raft vote was corrupt; restored it from the other',
    );
    this.#options.onFinding?.({ group: null, problem: 'votes', remedy: 'local' });
  }

  async #syncGroups(storage: Wal, groups: readonly DriverGroup[]): Promise<void> {
    const jobs = groups.map((group) => {
      const ready = group.node.ready();
      this.#send(group, ready.messages);
      return { group, ready, write: group.takeWrite(ready) };
    });
    this.#flush();
    const batch = jobs.map(({ write }) => write).filter((write) => write !== null);
    if (batch.length > 0) {
      this.#options.onWrite?.(batch);
      if (!(await this.#write(storage, batch))) return;
    }
    for (const { group, ready, write } of jobs) {
      this.#send(group, ready.messagesAfterSync);
      group.written(write);
      group.startTurn();
      this.#send(group, group.node.takeMessages());
    }
    this.#flush();
  }

  /**
   * Writes the batch, and waits while there is no space, because later batches must not overtake
   * it. Returns false when the driver stops first.
   */
  async #write(storage: Wal, batch: readonly GroupWrite[]): Promise<boolean> {
    const { clock, logger, nodeId } = this.#options;
    for (let attempts = 0; this.#state === 'running'; attempts += 1) {
      try {
        await storage.write(batch);
        return true;
      } catch (error) {
        if (!hasCode(error, 'DISK_FULL')) throw error;
        if (attempts === 0) logger.error({ nodeId, error }, 'no space left for the log: waiting');
        await clock.sleep(FULL_RETRY_MS);
      }
    }
    return false;
  }

  readonly #outbox = new Map<NodeId, GroupMessage[]>();

  #send(group: DriverGroup, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === 'InstallSnapshot') {
        group.exchange.send(message);
        continue;
      }
      getOrAdd(this.#outbox, message.to, () => []).push({ group: group.name, message });
    }
  }

  #flush(): void {
    for (const [to, messages] of this.#outbox) this.#options.transport.send(to, messages);
    this.#outbox.clear();
  }

  #guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#state !== 'running') return;
    this.#state = 'failed';
    this.#ticker.stop();
    this.#options.logger.error({ error }, 'metadata node stopped');
    for (const group of this.#groups.values()) void group.close();
    this.#options.onFatal(error);
  }
}
