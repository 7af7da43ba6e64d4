/** A Raft term; safe integer, 0 before the first election. */
export type Term = number;
/** A position in the log; 1-based, 0 = none, as in the paper. */
export type LogIndex = number;
export type NodeId = string;

/** Identifies a log entry. Entries with equal index and term are identical on all replicas. */
export interface LogPosition {
  readonly term: Term;
  readonly index: LogIndex;
}

/** A Raft group's members as stored and sent. Sorted, so equal configurations have equal bytes. */
export interface ConfigurationRecord {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[] | null;
  readonly learners: readonly NodeId[];
}

/** One log entry. Empty `data` is the no-op that a leader writes at the start of its term. */
export interface Entry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly data: Uint8Array;
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

export interface VoteRequest extends Envelope {
  readonly type: 'PreVote' | 'RequestVote';
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /** True if the leader requested this election, so nodes vote even though they have a leader. */
  readonly leadershipTransfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly type: 'PreVoteResponse' | 'RequestVoteResponse';
  readonly voteGranted: boolean;
}

export interface AppendEntries extends Envelope {
  readonly type: 'AppendEntries';
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly entries: readonly Entry[];
  readonly leaderCommit: LogIndex;
}

/**
 * On success, the follower's log is durable up to `matchIndex` and matches the leader's.
 * On failure, `prevLogIndex` repeats the request, and (`conflictIndex`, `conflictTerm`) names the
 * follower's last entry that may still match the leader's log.
 */
export interface AppendEntriesResponse extends Envelope {
  readonly type: 'AppendEntriesResponse';
  readonly success: boolean;
  readonly matchIndex: LogIndex;
  readonly prevLogIndex: LogIndex;
  readonly conflictIndex: LogIndex;
  readonly conflictTerm: Term;
  /** True if the follower lost acknowledged entries. The leader must reset its `matchIndex`. */
  readonly logDamaged: boolean;
  /**
   * Non-zero while the follower is excluded from quorums because it lost its disk. The leader
   * echoes this value, which is unique per startup, in a heartbeat to readmit the follower.
   */
  readonly rejoinNonce: number;
}

export interface Heartbeat extends Envelope {
  readonly type: 'Heartbeat';
  readonly leaderCommit: LogIndex;
  /** The leader's last index. A follower that lost entries must reach it before it votes again. */
  readonly lastLogIndex: LogIndex;
  /** The latest ReadIndex round. The response repeats this number. */
  readonly readContext: number;
  /**
   * A follower that lost its disk sends the leader a random nonce. The leader echoes it here once
   * that follower counts in quorums again; otherwise 0. See `readmission.ts`.
   */
  readonly rejoinNonce: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'HeartbeatResponse';
  readonly readContext: number;
  /** Non-zero while the follower rejoins after disk loss. See `readmission.ts`. */
  readonly rejoinNonce: number;
  /** The follower's disk pressure: 0 is ample free space, and higher is worse. */
  readonly shortage: number;
  /** Committed entries that the follower has not applied. They would delay it as a new leader. */
  readonly applyLag: number;
}

export interface TimeoutNow extends Envelope {
  readonly type: 'TimeoutNow';
}

/** Tells a follower that a snapshot, transferred separately, has fully arrived and is durable. */
export interface InstallSnapshot extends Envelope {
  readonly type: 'InstallSnapshot';
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  /**
   * The group's membership as of `lastIncludedIndex`. Null when the leader's Raft core emits this
   * message, which only asks its I/O layer to start a snapshot transfer.
   */
  readonly configuration: ConfigurationRecord | null;
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | TimeoutNow
  | InstallSnapshot;

export function isVoteRequest(message: Message): message is VoteRequest {
  return message.type === 'PreVote' || message.type === 'RequestVote';
}

export function hasEntries(message: Message): boolean {
  return message.type === 'AppendEntries' && message.entries.length > 0;
}
