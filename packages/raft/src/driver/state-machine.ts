import type { FailedEntry, MetadataFinding, SnapshotManifest, SpaceLevel } from '@azimuth/records';

import type { MembershipTarget } from '../core/membership';
import type { LogIndex, NodeId, Term } from '../core/message';
import type { RaftMembership, RaftStatus } from '../core/raft-node';
import type { KeptFile, StateFile } from '../snapshot/state-files';

/** An entry that is durable on a quorum. Empty `data` is a leader's no-op. */
export interface CommittedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly data: Uint8Array;
}

/** A new Raft group that was created by splitting an existing one, its parent. */
export interface ChildGroup {
  readonly name: string;
  /** The split point. Null if the parent has split again, as it records only its last split. */
  readonly start: {
    /** The new Raft group starts with its parent group's state as of this log index. */
    readonly index: LogIndex;
    /** The voters' WAL ids at the split, by which a node tells if it has since lost its WAL. */
    readonly incarnations: readonly string[];
  } | null;
}

/** Gets the final result of an entry: no later entry can roll it back. */
export type ResultListener = (entry: CommittedEntry, result: unknown) => void;

/** The state that a group replicates. The driver calls one method at a time. */
export interface StateMachine {
  /** The index of the last applied entry. 0 for an empty state. */
  lastApplied(): LogIndex;
  /**
   * Applies `entries`, which directly follow `lastApplied`, and returns their results in order. A
   * refused command is a result, not an exception. Stops after an entry that splits the Raft group.
   *
   * @param onResult may get a result before the state is written. Replying that early is safe: the
   *   entry is durable in the log, and reads that start afterwards wait until it is applied.
   * @throws ApplyError halts this replica of the group. Any other exception stops the node.
   */
  apply(entries: readonly CommittedEntry[], onResult?: ResultListener): Promise<readonly unknown[]>;
  /**
   * The files that hold the state at `lastApplied`. They need not be durable.
   *
   * @throws StoreError STATE_CORRUPT; NOT_FOUND: a file went away meanwhile, so ask again
   */
  listFiles(): Promise<readonly StateFile[]>;
  /**
   * Replaces the state with a snapshot: the files from `listFiles` on this or another replica.
   *
   * @throws StoreError STATE_CORRUPT
   */
  restore(files: readonly KeptFile[]): Promise<void>;
  /**
   * Checks that each record is intact and can be found. Entries may be applied meanwhile.
   *
   * @throws StoreError STATE_CORRUPT
   */
  verify?(): Promise<void>;
  /** Flushes the store's memtable to a table file. Entries may be applied meanwhile. */
  flush?(): Promise<void>;
  /** Returns the extra disk space needed if compactions rewrite files that a snapshot retains. */
  rewrittenBytes?(files: SnapshotManifest['files']): number;
  /** Empties a state whose files cannot be trusted, so that snapshot and log can rebuild it. */
  reset(): Promise<void>;
  /**
   * Does a small step to free the space of deleted data. Returns true when nothing is left to do.
   * Data that snapshots refer to stays until those snapshots are gone.
   */
  reclaim?(): Promise<boolean>;
  /** The groups that have split off this one up to `lastApplied`, oldest first. */
  readonly children?: readonly ChildGroup[] | undefined;
  /** A hash of the state at `lastApplied`. It is equal on every replica. */
  stateHash?(): Promise<string>;
}

/** A report of corrupt data on this node, and whether it is repaired locally or from peers. */
export type Finding = Omit<MetadataFinding, 'foundMs'>;

export type RaftGroupStatus = Omit<RaftStatus, 'lastIndex'>;

export interface SnapshotCounts {
  count: number;
  durationMs: number;
  /** Time for which taking snapshots has blocked applying entries. */
  pauseMs: number;
  receivedBytes: number;
  /** Total file size of the newest snapshot. */
  sizeBytes: number;
}

/** A snapshot whose files stay until `release` is called. */
export interface SnapshotPin {
  readonly manifest: SnapshotManifest;
  /**
   * Reads up to 1 MiB; empty at end of file. The caller verifies the file's checksum in `manifest`.
   *
   * @throws StoreError NOT_FOUND for a file of another snapshot; STATE_CORRUPT
   */
  read(fileId: string, offset: number): Promise<Buffer>;
  release(): void;
}

/** The application's interface to the local replica of a Raft group. */
export interface RaftGroup {
  /**
   * Replicates `data` (not empty) and returns the result of `apply` on this node.
   *
   * @throws StoreError NOT_LEADER (`detail.leader` when known): nothing was proposed.
   *   OVERLOADED: too many uncommitted bytes, or a log that is too long. Nothing was proposed.
   *   OUTCOME_UNKNOWN: this node lost the leadership before it had the result.
   * @param onApplied receives the index of the entry before the promise resolves.
   */
  propose(data: Buffer, onApplied?: (index: LogIndex) => void): Promise<unknown>;
  /**
   * Resolves when a read of the local state is linearizable. A quorum has then confirmed the
   * leadership after this call, and every entry committed before the call is applied.
   *
   * @throws StoreError NOT_LEADER; UNAVAILABLE when no quorum confirms in time.
   */
  readIndex(): Promise<void>;
  /** The log entry that this replica failed to apply and is stuck at; null if there is none. */
  failedEntry(): FailedEntry | null;
  /**
   * Makes every replica skip the log entry that this replica failed to apply. Idempotent.
   *
   * @throws StoreError PRECONDITION_FAILED if it is not stuck at `entry`; any error of `propose`
   */
  skipEntry(entry: Pick<FailedEntry, 'index' | 'term'>): Promise<void>;
  /**
   * Pins a snapshot of all that this replica has applied, creating one if needed.
   *
   * @throws StoreError UNAVAILABLE, DISK_FULL
   */
  pinSnapshot(): Promise<SnapshotPin>;
  snapshotCounts(): Readonly<SnapshotCounts> | null;
  /** True if a snapshot file was found corrupt, so that the state may be corrupt too. */
  hasCorruptFile(): boolean;
  status(): RaftGroupStatus;
  leader(): NodeId | null;
  /** True when the entry at `index` was in the log at startup, so it is applied again. */
  isReplayed(index: LogIndex): boolean;
  /** The local free disk space level or, on the leader, the best level that a majority has. */
  spaceLevel(): SpaceLevel;
  /** Calls `callback` when role, term or leader changes. Returns an unsubscribe function. */
  onLeadershipChange(callback: (status: RaftGroupStatus) => void): () => void;
  /** Hands the leadership to `target`. Resolves when this node no longer leads. */
  transferLeadership(target: NodeId): Promise<void>;
  membership(): RaftMembership;
  /**
   * Changes the members of the group, if `expectedIndex` is still the index of the current
   * configuration. Resolves when the change is committed and its joint phase is over.
   *
   * @throws StoreError When nothing was begun: NOT_LEADER;
   *   INVALID_ARGUMENT: the new members are not valid;
   *   PRECONDITION_FAILED: the group has another configuration by now;
   *   UNAVAILABLE (`reason`): the change is not possible now.
   *   When the change was begun: OUTCOME_UNKNOWN: this node lost the leadership. The next leader
   *   continues the change if its entry survived.
   */
  changeMembership(target: MembershipTarget, expectedIndex: LogIndex): Promise<void>;
}
