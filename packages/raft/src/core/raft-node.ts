import { assert } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import type { RaftConfig } from './config';
import { assertRaftConfig } from './config';
import { configurationRecord, isConfigurationEntry } from './configuration-entry';
import { becomeFollower, campaign, canTransferTo, checkQuorum, leaderToName } from './election';
import type { TransferRefusal } from './election';
import type { LogReader } from './log-view';
import { LogView } from './log-view';
import type { MembershipTarget } from './membership';
import type {
  ConfigurationRecord,
  Entry,
  LogIndex,
  LogPosition,
  Message,
  NodeId,
  Term,
  VoteRequest,
} from './message';
import type { Progress } from './progress';
import type { Configuration } from './quorum';
import type { RaftState, Role } from './raft-state';
import { createRaftState, isDamaged, isPromotable, mayCampaign } from './raft-state';
import { startRead } from './read-index';
import type { ReadRefusal } from './read-index';
import type { HardState, ReadState, Ready } from './ready';
import { beginChange, settleConfiguration } from './reconfigure';
import type { MembershipRefusal } from './reconfigure';
import type { ProposalRefusal } from './replication';
import {
  appendAsLeader,
  broadcastAppend,
  broadcastHeartbeat,
  finishRepair,
  isAlive,
  ownEntriesWritten,
  quorumShortage,
  sendAppend,
  sendTimeoutNow,
} from './replication';
import { isSnapshotNeeded, snapshotReported } from './snapshot';
import { step } from './step';

export interface RaftNodeOptions {
  readonly id: NodeId;
  readonly config: RaftConfig;
  /** The configuration at the start of `log`. The log may contain later ones. */
  readonly configuration: Configuration;
  readonly random: Random;
  readonly log: LogReader;
  readonly hardState: HardState;
  /** The last entry that the state machine has applied. Entries up to this index are committed. */
  readonly lastApplied: LogIndex;
}

export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  /** The leader to redirect clients to; null unless it was heard from recently. */
  readonly leader: NodeId | null;
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly lastIndex: LogIndex;
  /** True when this node leads and has applied every entry that was committed before its term. */
  readonly isTermApplied: boolean;
  readonly isDamaged: boolean;
}

/** The members of a group, as one node sees them. */
export interface RaftMembership {
  /** The latest configuration in the log, committed or not. */
  readonly configuration: ConfigurationRecord;
  readonly configurationIndex: LogIndex;
  /** The configuration is committed and the group is not in the joint phase of a change. */
  readonly isSettled: boolean;
  /** What the leader knows about each member. Empty on other nodes. */
  readonly members: readonly {
    readonly nodeId: NodeId;
    readonly matchIndex: LogIndex;
    readonly applyLag: number;
    readonly isAlive: boolean;
  }[];
}

/** The index and term of the first appended entry, or why nothing was appended. */
export type ProposalOutcome =
  { readonly firstIndex: LogIndex; readonly term: Term } | { readonly refused: ProposalRefusal };

/**
 * The Raft state of one group on one node, without input and output. The driver passes in messages,
 * ticks and proposals, and carries out what {@link ready} returns.
 */
export class RaftNode {
  readonly #state: RaftState;
  #durableHardState: HardState;
  #readyInProgress: {
    readonly lastIndex: LogIndex;
    readonly hardState: HardState;
    readonly snapshotIndex: LogIndex | null;
    readonly toSelf: readonly Message[];
  } | null = null;

  constructor(options: RaftNodeOptions) {
    assertRaftConfig(options.config);
    this.#state = createRaftState({
      ...options,
      log: new LogView(options.log, options.lastApplied, options.configuration),
    });
    this.#durableHardState = options.hardState;
  }

  get id(): NodeId {
    return this.#state.id;
  }

  status(): RaftStatus {
    const state = this.#state;
    return {
      role: state.role,
      term: state.currentTerm,
      leader: leaderToName(state),
      commitIndex: state.log.commitIndex,
      lastApplied: state.lastApplied,
      lastIndex: state.log.lastIndex,
      isTermApplied: state.role === 'leader' && state.lastApplied >= state.termStartIndex,
      isDamaged: isDamaged(state),
    };
  }

  /** The whole state of the node, for tools that check it. Only the node itself may change it. */
  get state(): Readonly<RaftState> {
    return this.#state;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.currentTerm;
  }

  get leader(): NodeId | null {
    return leaderToName(this.#state);
  }

  /** Returns an entry's term; null if the entry is compacted away or does not exist. */
  termOf(index: LogIndex): Term | null {
    return this.#state.log.term(index);
  }

  step(message: Message): void {
    step(this.#state, message);
  }

  /** Advances the election and heartbeat timers by one tick. */
  tick(): void {
    const state = this.#state;
    state.electionElapsedTicks += 1;
    if (state.role !== 'leader') {
      // Do not reset the timer if we may not campaign. After a reset, a node assumes a live leader
      // and refuses to vote. A learner that has not heard of its promotion to voter would then keep
      // refusing, although elections may need its vote.
      const isOver = state.electionElapsedTicks >= state.randomizedElectionTimeoutTicks;
      if (isOver && mayCampaign(state)) {
        state.electionElapsedTicks = 0;
        campaign(state, 'PreVote');
      }
      return;
    }
    if (state.electionElapsedTicks >= state.config.electionTimeoutTicksMin) {
      state.electionElapsedTicks = 0;
      // Abort any leadership transfer after one election timeout, and accept proposals again.
      state.leadTransferee = null;
      checkQuorum(state);
      if (this.role !== 'leader') return;
    }
    state.heartbeatElapsedTicks += 1;
    if (state.heartbeatElapsedTicks >= state.config.heartbeatTicks) broadcastHeartbeat(state);
  }

  /**
   * Forgets the leader `id`, which seems down, so that this node grants pre-votes at once. If `id`
   * is alive, the other followers deny those pre-votes, and its next heartbeat undoes this call.
   * Returns false when this node does not follow `id`.
   */
  forgetLeader(id: NodeId): boolean {
    const state = this.#state;
    if (state.role !== 'follower' || state.leaderId !== id) return false;
    state.leaderId = null;
    return true;
  }

  /** Starts an election now, without waiting for the election timeout. */
  campaign(): void {
    if (this.#state.role !== 'leader') campaign(this.#state, 'PreVote');
  }

  /**
   * Abandons this node's pre-vote if `rival` also asks for one and may win, to avoid a split vote.
   * This is safe: it is as if the responses had been lost.
   */
  yieldTo(rival: VoteRequest): void {
    const state = this.#state;
    if (state.role !== 'preCandidate' || rival.term <= state.currentTerm) return;
    if (state.log.isUpToDate(rival.lastLogTerm, rival.lastLogIndex))
      becomeFollower(state, state.currentTerm, null);
  }

  propose(data: Uint8Array): ProposalOutcome {
    return this.proposeMany([data]);
  }

  /** Appends all entries in order, or none. */
  proposeMany(data: readonly Uint8Array[]): ProposalOutcome {
    const state = this.#state;
    if (state.role !== 'leader') return { refused: 'not-leader' };
    if (state.leadTransferee !== null) return { refused: 'transferring' };
    let sizeBytes = 0;
    for (const bytes of data) {
      assert(bytes.length > 0, 'an empty entry is the no-op');
      assert(!isConfigurationEntry(bytes), 'a configuration is not proposed as a command');
      sizeBytes += bytes.length;
    }
    const { uncommittedBytesMax } = state.config;
    // Always accept one proposal, however large. Otherwise a small limit could block it permanently.
    if (state.uncommittedBytes > 0 && state.uncommittedBytes + sizeBytes > uncommittedBytesMax) {
      return { refused: 'overloaded' };
    }
    const firstIndex = appendAsLeader(state, data);
    broadcastAppend(state);
    return { firstIndex, term: state.currentTerm };
  }

  setVoteFloor(floor: LogPosition): void {
    this.#state.voteFloor = floor;
  }

  /**
   * True if a leader's message conflicts with a committed entry. Raft rules that out (Leader
   * Completeness), unless a voter has lost entries.
   *
   * @param committed an entry that was committed before this node started
   */
  contradicts(message: Message, committed: LogPosition): boolean {
    const { log, currentTerm } = this.#state;
    if (message.type !== 'AppendEntries' || message.term < currentTerm) return false;
    const isHeld = log.term(committed.index) === committed.term;
    const committedIndex = Math.max(log.commitIndex, isHeld ? committed.index : 0);
    const differs = ({ index, term }: LogPosition): boolean =>
      index <= committedIndex && (log.term(index) ?? term) !== term;
    const { prevLogIndex: index, prevLogTerm: term, entries } = message;
    return differs({ index, term }) || entries.some(differs);
  }

  /** Returns the last and committed log positions, by which restarted peers limit their votes. */
  logEnds(): { last: LogPosition; committed: LogPosition; canLead: boolean } {
    const { log } = this.#state;
    return {
      last: { term: log.lastTerm, index: log.lastIndex },
      committed: { term: log.term(log.commitIndex) ?? 0, index: log.commitIndex },
      canLead: isPromotable(this.#state),
    };
  }

  /** Records the local disk pressure (0 for none), which heartbeat responses report. */
  noteShortage(shortage: number): void {
    this.#state.shortage = shortage;
  }

  /**
   * This node's disk pressure level: 0 is none, higher is worse. A leader instead returns the
   * lowest level that a quorum stays within, so that a minority of full disks blocks no writes.
   */
  get shortage(): number {
    return this.role === 'leader' ? quorumShortage(this.#state) : this.#state.shortage;
  }

  /** Begins a membership change. Returns its log index or a refusal. See `beginChange`. */
  changeMembership(target: MembershipTarget): LogIndex | MembershipRefusal {
    return beginChange(this.#state, target);
  }

  /** The configuration is committed and the group is not in the joint phase of a change. */
  get isMembershipSettled(): boolean {
    const { log } = this.#state;
    return log.configurationIndex <= log.commitIndex && log.configuration.outgoing === null;
  }

  /** True if this node knows of no election, membership change, corruption or ailing follower. */
  get isSteady(): boolean {
    const state = this.#state;
    if (this.leader === null || isDamaged(state) || state.leadTransferee !== null) return false;
    const isFollowing = ([id, progress]: [NodeId, Progress]): boolean =>
      progress.state === 'replicate' && isAlive(state, id);
    return this.isMembershipSettled && [...state.progress].every(isFollowing);
  }

  membership(): RaftMembership {
    const { log, progress, role } = this.#state;
    return {
      configuration: configurationRecord(log.configuration),
      configurationIndex: log.configurationIndex,
      isSettled: this.isMembershipSettled,
      members:
        role !== 'leader'
          ? []
          : Array.from(progress, ([nodeId, { matchIndex, applyLag }]) => ({
              nodeId,
              matchIndex,
              applyLag,
              isAlive: isAlive(this.#state, nodeId),
            })),
    };
  }

  /** Returns the configuration in force at `index`, which must not be compacted away. */
  configurationAt(index: LogIndex): ConfigurationRecord {
    return configurationRecord(this.#state.log.configurationAt(index));
  }

  /**
   * Starts a ReadIndex round and returns its context. {@link takeReadStates} returns that context
   * once a quorum has confirmed the round.
   */
  readIndex(): number | ReadRefusal {
    return startRead(this.#state);
  }

  takeReadStates(): readonly ReadState[] {
    return this.#state.ready.takeReadStates();
  }

  transferLeadership(target: NodeId): TransferRefusal | null {
    const state = this.#state;
    const refusal = canTransferTo(state, target);
    if (refusal !== null || target === state.id) return refusal;
    state.leadTransferee = target;
    state.electionElapsedTicks = 0;
    const progress = state.progress.get(target);
    assert(progress !== undefined);
    if (progress.matchIndex === state.log.lastIndex) sendTimeoutNow(state, target);
    else sendAppend(state, target, progress);
    return null;
  }

  /** Reports that the snapshot transfer to follower `to` has succeeded or failed. */
  reportSnapshot(to: NodeId, isAccepted: boolean): void {
    snapshotReported(this.#state, to, isAccepted);
  }

  /** Messages that do not depend on durable state. The driver may send them during a write. */
  takeMessages(): readonly Message[] {
    return this.#state.ready.takeMessages();
  }

  get hasReady(): boolean {
    const { ready, log } = this.#state;
    return (
      ready.messages.length > 0 ||
      ready.messagesAfterSync.length > 0 ||
      log.lastIndex > log.stableIndex ||
      log.pendingSnapshot !== null ||
      this.#changedHardState() !== null
    );
  }

  /** Returns the next writes and messages. Call {@link advance} before calling this again. */
  ready(): Ready {
    assert(this.#readyInProgress === null, 'advance() was not called');
    const { ready, log, id } = this.#state;
    const afterSync = ready.takeMessagesAfterSync();
    const hardState = this.#changedHardState();
    const snapshot = log.pendingSnapshot;
    const entries = log.takeUnstable();
    this.#readyInProgress = {
      lastIndex: log.lastIndex,
      hardState: hardState ?? this.#durableHardState,
      snapshotIndex: snapshot?.index ?? null,
      toSelf: afterSync.filter((message) => message.to === id),
    };
    return {
      hardState,
      entries,
      snapshot,
      messages: ready.takeMessages(),
      messagesAfterSync: afterSync.filter((message) => message.to !== id),
    };
  }

  /** Reports that the last {@link ready} batch is durable, which may advance the commit index. */
  advance(): void {
    const done = this.#readyInProgress;
    assert(done !== null, 'ready() was not called');
    this.#readyInProgress = null;
    const state = this.#state;
    this.#durableHardState = done.hardState;
    if (done.snapshotIndex !== null) state.log.snapshotWritten(done.snapshotIndex);
    state.log.written(done.lastIndex);
    ownEntriesWritten(state, state.log.stableIndex);
    settleConfiguration(state);
    for (const message of done.toSelf) step(state, message);
    finishRepair(state);
  }

  /** The entries for the state machine that follow `after`: committed, and durable on this node. */
  committedEntries(bytesMax: number, after = this.#state.lastApplied): readonly Entry[] {
    const { log } = this.#state;
    if (isSnapshotNeeded(this.#state) !== null) return [];
    const end = Math.min(log.commitIndex, log.stableIndex) + 1;
    return log.slice(after + 1, end, bytesMax, Number.MAX_SAFE_INTEGER);
  }

  /** The number of entries that {@link committedEntries} can still return. */
  get committedEntriesCount(): number {
    const { log, lastApplied } = this.#state;
    return Math.max(0, Math.min(log.commitIndex, log.stableIndex) - lastApplied);
  }

  /** Index of a durable snapshot that the state machine must install before it applies more. */
  get snapshotToInstall(): LogIndex | null {
    if (this.#state.log.pendingSnapshot !== null) return null;
    return isSnapshotNeeded(this.#state);
  }

  applied(index: LogIndex): void {
    const state = this.#state;
    assert(index >= state.lastApplied, 'the state machine went back');
    assert(index <= state.log.commitIndex, 'an uncommitted entry was applied');
    state.lastApplied = index;
  }

  #changedHardState(): HardState | null {
    const { currentTerm, votedFor, repairIndex, rejoinNonce } = this.#state;
    const isRejoining = rejoinNonce !== 0;
    const durable = this.#durableHardState;
    const isSame =
      durable.currentTerm === currentTerm &&
      durable.votedFor === votedFor &&
      durable.repairIndex === repairIndex &&
      durable.isRejoining === isRejoining;
    return isSame ? null : { currentTerm, votedFor, repairIndex, isRejoining };
  }
}
