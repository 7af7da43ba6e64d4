import type { ErrorDetail } from '@azimuth/common';
import type {
  ClusterSettings,
  DiskEntry,
  Intent,
  PlacementGroup,
  RegionState,
  StorageNodeEntry,
} from '@azimuth/placement';

import type { BucketRecord } from './cluster/bucket-records';
import type { ClockStatus } from './cluster/cluster-clock';
import type { UsageReport } from './cluster/disk-usage';
import type { History } from './cluster/history-records';
import type { IdentityEntry } from './cluster/identity-records';
import type { GroupMembership, MetadataNodeEntry } from './cluster/metadata-records';
import type { VolumeStatus } from './cluster/space-levels';
import type { NodeHeartbeat } from './session-request';

export type SessionResponse =
  | { readonly ok: true; readonly result: unknown; readonly logIndex?: ResponseLogIndex }
  | {
      readonly ok: false;
      readonly code: string;
      readonly detail: ErrorDetail;
      readonly logIndex?: ResponseLogIndex;
    };

/**
 * For a command, the index of its log entry. For a query, the index of the last entry in the state
 * that it read; null when entries were applied during the query.
 */
type ResponseLogIndex = number | null;

/**
 * One metadata replica's report of which blobs it references, for garbage collection. A write can
 * commit a blob only for a limited time after creating it. If that time was over at `appliedMs`, an
 * unreferenced blob stays so. Ask several replicas: one may have lost a reference to bit rot.
 */
export interface BlobWitness {
  readonly nodeId: string;
  /** Timestamp of the replica's last applied entry. Unconfirmed clock jumps do not advance it. */
  readonly appliedMs: number;
  /** Whether the replica has a reference to each blob, in request order. */
  readonly isReferenced: readonly boolean[];
}

/** Each reachable metadata replica's report of blobs in use. `nodeCount` counts all replicas. */
export interface BlobWitnesses {
  readonly nodeCount: number;
  readonly witnesses: readonly BlobWitness[];
}

/** The response to a heartbeat. When `isRegistered` is false, the node must register again. */
export interface HeartbeatResult {
  readonly isRegistered: boolean;
  /** The current metadata nodes. Absent when a new leader does not know them yet. */
  readonly metadataNodes?: readonly MetadataNodeEntry[];
  /** The Raft leader's log position, used to detect metadata restored to an older state. */
  readonly history?: History;
}

/**
 * The root state for gateways and curators. `full` replaces everything, `delta` contains only
 * changes. `version` is the root log index of this state, confirmed by the leader's quorum.
 */
export type WatchResult = {
  /** The leader's Raft log position, used to detect metadata restored to an older state. */
  readonly history?: History;
  /** Lower bound on the time from the request's arrival until a quorum confirmed this result. */
  readonly waitedMs?: number;
  /** True when the cluster has had neither requests nor changes for a few seconds. */
  readonly isQuiet?: boolean;
} & (
  | { readonly kind: 'full'; readonly version: number; readonly map: ClusterMapDocument }
  | { readonly kind: 'delta'; readonly version: number; readonly map: ClusterMapDelta }
  | { readonly kind: 'unchanged'; readonly version: number }
);

/** The encoded form of a cluster map, with arrays instead of maps. */
export interface ClusterMapDocument {
  /** The root group's JSON documents, such as KMS keys; see `SetDocument`. */
  readonly documents: readonly (readonly [name: string, text: string])[];
  readonly settings: ClusterSettings;
  readonly nodes: readonly StorageNodeEntry[];
  readonly disks: readonly DiskEntry[];
  readonly groups: readonly PlacementGroup[];
  /** The metadata nodes. Always the complete list, even in a delta. */
  readonly metadataNodes: readonly MetadataNodeEntry[];
  readonly intents: readonly Intent[];
  /** Whether the region accepts client writes; null means yes. Sent even in delta updates. */
  readonly regionState: RegionState | null;
  /** Bytes used per disk and placement group. Absent before the first report, or if unchanged. */
  readonly usage?: UsageReport;
  readonly buckets: readonly BucketRecord[];
  /** The IAM records; empty unless the watch had `withIdentities`. */
  readonly identities: readonly IdentityEntry[];
  /** Root log index of the last change to identities; 0 before the first. */
  readonly identityRevision: number;
}

/** The records that have changed, and the names of those that were removed. */
export interface ClusterMapDelta extends Omit<ClusterMapDocument, 'settings'> {
  readonly settings?: ClusterSettings;
  readonly removedDocuments: readonly string[];
  readonly removedNodes: readonly string[];
  readonly removedDisks: readonly string[];
  readonly removedGroups: readonly number[];
  readonly removedIntents: readonly string[];
  readonly removedBuckets: readonly string[];
  readonly removedIdentities: readonly Pick<IdentityEntry, 'kind' | 'name'>[];
}

/** A hash of a replica at an index of its log. Replicas that agree have equal hashes. */
export interface StateMark {
  readonly index: number;
  readonly hash: string;
}

/** The data with which replicas of a group check whether they agree. */
export interface ReplicaIntegrity {
  /** True while the replica has lost data, and does not vote until it has restored it. */
  readonly isDamaged: boolean;
  /** True from the detection of a corrupt file until the replica is rebuilt. */
  readonly hasRottenFile?: boolean;
  /** Version of the state machine code. Replicas' hashes are comparable only if it is equal. */
  readonly applyVersion: number;
  /** The running hash of all applied changes, at recent log indexes up to the applied index. */
  readonly digests: readonly StateMark[];
  /** Hashes of the whole state, each computed by reading every stored record. */
  readonly stateScans: readonly StateMark[];
}

/** True for a replica without lost or corrupt data, which others may copy and rely on. */
export function isSound({ isDamaged, hasRottenFile }: ReplicaIntegrity): boolean {
  return !isDamaged && hasRottenFile !== true;
}

/** A committed log entry that a replica cannot apply. The replica has halted before it. */
export interface FailedEntry {
  readonly index: number;
  readonly term: number;
  /** Names the failed log entry's command and the object that it concerns, for operators. */
  readonly command: string;
  readonly error: string;
}

/** A report that a metadata node is rebuilding some of its data, usually due to corruption. */
export interface MetadataFinding {
  /** The affected Raft group; null for data that all groups share. */
  readonly group: string | null;
  readonly problem: 'log' | 'votes' | 'snapshot' | 'state' | 'replica';
  /** Where the damaged data is rebuilt from: this node's other files, or the Raft leader. */
  readonly remedy: 'local' | 'peers';
  readonly foundMs: number;
  /** True if the rebuild was triggered by repeated crashes, not by detected corruption. */
  readonly isPrecaution?: boolean;
}

/** The leader of a group as one node sees it. The information may be out of date. */
export interface GroupLeader {
  readonly group: string;
  readonly term: number;
  readonly leader: string | null;
  /** The reporting node's wall clock when it responded. */
  readonly wallMs: number;
}

/** A storage node according to its last heartbeat to the root leader. */
export interface StorageSighting extends NodeHeartbeat {
  readonly ageMs: number;
  /** Flap damping: set while a responsive node is held `down` after repeated failures. */
  readonly holdDown?: {
    /** Time until the node is marked up again, if it keeps responding. */
    readonly leftMs: number;
    /** How often the node went down recently. */
    readonly downs: number;
  };
}

interface SlotsStatus {
  /** How many index groups existed just after this group's last split; 0 if it was in none. */
  readonly split: number;
  /** True until the index group has deleted the records that its last split moved away. */
  readonly isSweeping: boolean;
  /** Versions and delete markers in this index group, including leftovers of a group split. */
  readonly versions: number;
  /** Size of the index group's newest snapshot. */
  readonly sizeBytes: number;
}

/** The status of a metadata node as it sees itself, for `azimuth status`. */
export interface MetadataStatus {
  readonly nodeId: string;
  readonly zone: string;
  readonly groups: readonly {
    readonly group: string;
    readonly role: string;
    readonly term: number;
    readonly leader: string | null;
    readonly commitIndex: number;
    readonly lastApplied: number;
    readonly integrity: ReplicaIntegrity;
    readonly membership: GroupMembership;
    readonly failedEntry?: FailedEntry | undefined;
    /** Size and split status; set only for an index group. */
    readonly slots?: SlotsStatus | undefined;
  }[];
  /** Corruption that the node has found in its own data since startup, newest last. */
  readonly findings: readonly MetadataFinding[];
  /** The metadata nodes according to this replica of `root`, which may be stale. */
  readonly metadataNodes: readonly MetadataNodeEntry[];
  readonly volume: VolumeStatus;
  /** True if the node stopped serving because its Raft log was replaced by an older copy. */
  readonly isOlderThanDisks?: boolean;
  /** Clock skew and jumps. Absent until a majority has reported its time, and in release 1.0. */
  readonly clock?: ClockStatus | undefined;
  /** Only on the root leader: the last heartbeat of each storage node, with its statistics. */
  readonly storage: readonly StorageSighting[];
  /** How long a node may be down before its shards move. Only the root Raft leader reports it. */
  readonly nodeGraceMs?: number;
}
