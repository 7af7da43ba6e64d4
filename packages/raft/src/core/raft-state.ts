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
  /** The latest configuration in the log. Only changes of the log change it (pitfall 15). */
  readonly configuration: Configuration;

  currentTerm: Term;
  votedFor: NodeId | null;
  /** See {@link HardState}. 0: the log is complete. */
  repairIndex: LogIndex;
  /** The term of the leader that last set `repairIndex`. 0: no leader has set it yet. */
  repairTerm: Term;
  /** This log matches the current leader's log up to this index. 0: unknown. */
  agreedIndex: LogIndex;
  /**
   * Identifies this start of a node that lost its disk, until a leader readmits the node. 0: the
   * node did not lose its disk, or is readmitted.
   */
  rejoinNonce: number;
  /** How little room this node has for its log. 0: enough room. The driver sets it. */
  shortage: number;
  /** The driver sets it after a start. */
  voteFloor: LogPosition;

  role: Role;
  leaderId: NodeId | null;
  electionElapsedTicks: number;
  heartbeatElapsedTicks: number;
  randomizedElectionTimeoutTicks: number;
  readonly votes: Map<NodeId, boolean>;

  /** Leader only, like the fields below it up to `readQuorum`. */
  readonly progress: Map<NodeId, Progress>;
  leadTransferee: NodeId | null;
  /** Index of the no-op of this term. */
  termStartIndex: LogIndex;
  uncommittedBytes: number;
  /** The committed configuration entry that `settleConfiguration` has already handled. */
  settledConfigurationIndex: LogIndex | null;
  lastReadContext: number;
  pendingReads: PendingRead[];
  /** The other voters that confirmed the last read round. Empty: not known yet. */
  readQuorum: readonly NodeId[];

  lastApplied: LogIndex;
}

/** Large enough that two starts of a node practically never get the same number. */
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

/**
 * True when the node may campaign: it is a voter, its log is complete, and no snapshot is replacing
 * the log.
 */
export function isPromotable(state: RaftState): boolean {
  return isVoterForNow(state) && !isDamaged(state) && state.log.pendingSnapshot === null;
}

/** True when the node is promotable and would vote for its own log. */
export function mayCampaign(state: RaftState): boolean {
  const { lastTerm: term, lastIndex: index } = state.log;
  return isPromotable(state) && isAtLeast({ term, index }, state.voteFloor);
}

/**
 * Also true for a voter whose removal is in its log but not known to be committed. The remaining
 * voters may lack that entry and need this node's vote, so perhaps only this node can win. It does
 * not count its own vote (thesis, 4.2.2).
 */
function isVoterForNow({ id, log, configuration }: RaftState): boolean {
  if (isVoter(configuration, id)) return true;
  const { configurationIndex } = log;
  const isCommitted = configurationIndex <= log.commitIndex;
  return !isCommitted && isVoter(log.configurationAt(configurationIndex - 1), id);
}
