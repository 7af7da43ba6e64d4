import type { FailedEntry, MetadataFinding, VolumeRoom } from '@azimuth/records';

import type { MembershipTarget } from '../core/membership';
import type { LogIndex, NodeId, Term } from '../core/message';
import type { RaftMembership, RaftStatus } from '../core/raft-node';

/** An entry that is durable on a quorum. Empty `data` is a leader's no-op. */
export interface CommittedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly data: Uint8Array;
}

export interface StateMachineSnapshot {
  readonly lastIncludedIndex: LogIndex;
  /**
   * When set, the chunks contain only the changes since the snapshot up to this index. Null or
   * absent: the chunks contain the whole state.
   */
  readonly baseIndex?: LogIndex | null;
  readonly chunks: AsyncIterable<Buffer>;
}

/**
 * The state that a group replicates. The driver calls one method at a time, with one exception: the
 * `chunks` of a snapshot may still be read while later entries are applied. So a snapshot must be a
 * frozen view.
 */
export interface StateMachine {
  /** The index of the last applied entry. 0 for an empty state. */
  lastApplied(): LogIndex;
  /**
   * Applies `entries`, which directly follow `lastApplied`. Returns one result per entry, in order.
   * A refused command is a result, not an exception.
   *
   * @throws ApplyError halts this replica of the group. Any other exception stops the node.
   */
  apply(entries: readonly CommittedEntry[]): Promise<readonly unknown[]>;
  /**
   * Creates a snapshot. With a `baseIndex`, it may contain only the changes since the snapshot up
   * to that index, if these changes are known and a smaller snapshot is worth it.
   */
  createSnapshot(baseIndex: LogIndex | null): Promise<StateMachineSnapshot>;
  /** Like `createSnapshot`, but returns null instead of a full snapshot. */
  createChanges?(baseIndex: LogIndex): StateMachineSnapshot | null;
  /** Says that a stored snapshot has the present state, so the next one may build on it. */
  resumeChanges?(): void;
  /**
   * Merges a full snapshot and the snapshots of changes that follow it, oldest first, into one.
   * Required when the state machine makes snapshots of changes.
   */
  mergedSnapshot?(parts: readonly AsyncIterable<Buffer>[]): AsyncIterable<Buffer>;
  /** Merges consecutive snapshots of changes, oldest first, into one snapshot of changes. */
  mergedChanges?(parts: readonly AsyncIterable<Buffer>[]): AsyncIterable<Buffer>;
  /**
   * Returns to the state of this machine's own snapshot up to `index`, without reading it.
   * After false, the state is undefined until `installSnapshot`.
   */
  restoreCheckpoint?(index: LogIndex): Promise<boolean>;
  /** No index before this one will be passed to `restoreCheckpoint` any more. */
  releaseCheckpoints?(index: LogIndex): Promise<void>;
  /**
   * A snapshot from `createSnapshot` may refer to files of this state machine. This converts it
   * into one that other nodes can use. The snapshot must not be released during the conversion.
   */
  wholeSnapshot?(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer>;
  /** Snapshots before `index` are gone. The state machine may delete files that only they used. */
  releaseSnapshots?(index: LogIndex): Promise<void>;
  /** Replaces the whole state. Afterwards `lastApplied` returns `lastIncludedIndex`. */
  installSnapshot(lastIncludedIndex: LogIndex, chunks: AsyncIterable<Buffer>): Promise<void>;
  /**
   * Empties the state. Called when its files cannot be trusted. Snapshot and log then rebuild it.
   */
  reset(): Promise<void>;
  /**
   * Does a small step to free the space of deleted data. Returns true when nothing is left to do.
   * Data that snapshots refer to stays until those snapshots are gone.
   */
  reclaim?(): Promise<boolean>;
  /** A hash of the state at `lastApplied`. It is equal on every replica. */
  stateHash?(): Promise<string>;
}

/** Damage to data on this node, and the source of the repair. */
export type Finding = Omit<MetadataFinding, 'foundMs'>;

export type RaftGroupStatus = Omit<RaftStatus, 'lastIndex'>;

/** One group, as the service of this node uses it. */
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
  /** The entry at which this replica has halted; null while it applies entries. */
  failedEntry(): FailedEntry | null;
  /**
   * Makes every replica skip the entry at which this one has halted. Does nothing when the entry
   * was skipped before.
   *
   * @throws StoreError PRECONDITION_FAILED: this replica has not halted there; as `propose`
   */
  skipEntry(entry: Pick<FailedEntry, 'index' | 'term'>): Promise<void>;
  status(): RaftGroupStatus;
  leader(): NodeId | null;
  /** True when the entry at `index` was in the log when this node started, so it is applied again. */
  isReplayed(index: LogIndex): boolean;
  /** On the leader: the room that a quorum has on its volumes. On other nodes: this node's room. */
  room(): VolumeRoom;
  /**
   * Calls `callback` after each change of role, term or leader. The returned function unsubscribes.
   */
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
