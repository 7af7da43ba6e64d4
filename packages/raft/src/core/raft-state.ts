import type { Random } from '@azimuth/common';

import type { RaftConfig } from './config';
import type { LogView } from './log-view';
import { isVoter } from './membership';
import type { LogIndex, LogPosition, NodeId, Term } from './message';
import type { Progress } from './progress';
import type { Configuration } from './quorum';
import type { HardState } from './ready';
import { ReadyQueue } from './ready';
import { isAtLeast, NO_FLOOR } from './vote-floor';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface PendingRead {
  readonly context: number;
  readonly index: LogIndex;
  readonly confirmedBy: Set<NodeId>;
}

/** All variables of one node in one group (paper, figure 2, and the additions of the thesis). */
export interface RaftState {
  readonly id: NodeId;
  readonly config: RaftConfig;
  readonly random: Random;
  readonly log: LogView;
  readonly ready: ReadyQueue;
  /** The latest membership in the log, committed or not (docs/raft-pitfalls.md, 15). */
  readonly configuration: Configuration;

  currentTerm: Term;
  votedFor: NodeId | null;
  /** The index to which a damaged log must be restored before the node votes; 0 if intact. */
  repairIndex: LogIndex;
  /** The term in which a leader last set `repairIndex`; 0 if none has. */
  repairTerm: Term;
  /** This log matches the current leader's log up to this index. 0: unknown. */
  agreedIndex: LogIndex;
  /**
   * While the node rejoins after disk loss: a random id of this startup, so that messages about an
   * earlier startup are ignored. Otherwise 0.
   */
  rejoinNonce: number;
  /** How short of disk space this node is: 0 is ample free space, and higher is worse. */
  shortage: number;
  /** A candidate's log must reach this to get our vote, in case our own log has lost entries. */
  voteFloor: LogPosition;

  role: Role;
  leaderId: NodeId | null;
  electionElapsedTicks: number;
  heartbeatElapsedTicks: number;
  randomizedElectionTimeoutTicks: number;
  readonly votes: Map<NodeId, boolean>;

  /** Replication progress of each member. Leader only, like all fields down to `readQuorum`. */
  readonly progress: Map<NodeId, Progress>;
  leadTransferee: NodeId | null;
  /** Index of the no-op of this term. */
  termStartIndex: LogIndex;
  uncommittedBytes: number;
  /** Index of the last membership change entry whose commit this leader has already acted on. */
  settledConfigurationIndex: LogIndex | null;
  lastReadContext: number;
  pendingReads: PendingRead[];
  /** The other voters that acknowledged the last ReadIndex heartbeat; empty if not known yet. */
  readQuorum: readonly NodeId[];

  lastApplied: LogIndex;
}

/** Bounds the random id for rejoining after disk loss. Huge, as no two startups may share one. */
const REJOIN_NONCE_MAX = 2 ** 47;

export interface RaftStateOptions {
  readonly id: NodeId;
  readonly config: RaftConfig;
  readonly random: Random;
  readonly log: LogView;
  readonly hardState: HardState;
  readonly lastApplied: LogIndex;
}

export function createRaftState(options: RaftStateOptions): RaftState {
  const { hardState } = options;
  return {
    id: options.id,
    config: options.config,
    random: options.random,
    log: options.log,
    ready: new ReadyQueue(),
    get configuration() {
      return options.log.configuration;
    },
    currentTerm: hardState.currentTerm,
    votedFor: hardState.votedFor,
    repairIndex: hardState.repairIndex,
    repairTerm: 0,
    agreedIndex: 0,
    rejoinNonce: hardState.isRejoining ? 1 + options.random.below(REJOIN_NONCE_MAX) : 0,
    shortage: 0,
    voteFloor: NO_FLOOR,
    role: 'follower',
    leaderId: null,
    electionElapsedTicks: 0,
    heartbeatElapsedTicks: 0,
    randomizedElectionTimeoutTicks: randomElectionTimeoutTicks(options.config, options.random),
    votes: new Map(),
    progress: new Map(),
    leadTransferee: null,
    termStartIndex: 0,
    uncommittedBytes: 0,
    settledConfigurationIndex: null,
    lastReadContext: 0,
    pendingReads: [],
    readQuorum: [],
    lastApplied: options.lastApplied,
  };
}

export function randomElectionTimeoutTicks(config: RaftConfig, random: Random): number {
  const { electionTimeoutTicksMin: min, electionTimeoutTicksMax: max } = config;
  return min + random.below(max - min);
}

export function isDamaged(state: RaftState): boolean {
  return state.repairIndex > 0;
}

/** True if the node could lead: it is a voter with an intact log and no pending snapshot. */
export function isPromotable(state: RaftState): boolean {
  return isVoterForNow(state) && !isDamaged(state) && state.log.pendingSnapshot === null;
}

/** True if the node may start an election. Like any candidate's, its log must reach `voteFloor`. */
export function mayCampaign(state: RaftState): boolean {
  const { lastTerm: term, lastIndex: index } = state.log;
  return isPromotable(state) && isAtLeast({ term, index }, state.voteFloor);
}

/**
 * True for a voter, even one whose removal is logged but not known to be committed. Such a node may
 * be the only electable one: peers that lack the removal entry may need its vote, and it refuses
 * them because their logs are shorter. So it still campaigns, but without counting its own vote
 * (Raft thesis, 4.2.2).
 */
function isVoterForNow({ id, log, configuration }: RaftState): boolean {
  if (isVoter(configuration, id)) return true;
  const { configurationIndex } = log;
  const isCommitted = configurationIndex <= log.commitIndex;
  return !isCommitted && isVoter(log.configurationAt(configurationIndex - 1), id);
}
