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
import type { History } from './cluster/history-records';
import type { UsageReport } from './cluster/disk-usage';
import type { IdentityEntry } from './cluster/identity-records';
import type { GroupMembership, MetadataNodeEntry } from './cluster/metadata-records';
import type { VolumeStatus } from './cluster/volume-room';
import type { NodeHeartbeat } from './session-request';

/** The answer to a `SessionRequest`. */
export type SessionResponse =
  | { readonly ok: true; readonly result: unknown; readonly logIndex?: LogIndexOfAnswer }
  | {
      readonly ok: false;
      readonly code: string;
      readonly detail: ErrorDetail;
      readonly logIndex?: LogIndexOfAnswer;
    };

/**
 * For a command, the index of its log entry. For a query, the index of the last entry in the state
 * that answered it; null when entries were applied during the query.
 */
type LogIndexOfAnswer = number | null;

/**
 * What one replica knows about blobs. A blob can be committed only up to a certain age. If the time
 * of the replica is past that age, an unreferenced blob stays unreferenced. Do not rely on a single
 * replica: it may have lost the record to bit rot, which an untrusted store does not notice.
 */
export interface BlobWitness {
  readonly nodeId: string;
  /** Trusted time of the last entry that the replica has applied. */
  readonly appliedMs: number;
  /** One answer for each blob id, in the same order. */
  readonly isReferenced: readonly boolean[];
}

/** The answers of the reachable nodes that hold a group, and the number of all that do. */
export interface BlobWitnesses {
  readonly nodeCount: number;
  readonly witnesses: readonly BlobWitness[];
}

/** The answer to a heartbeat. When `isRegistered` is false, the node must register again. */
export interface HeartbeatResult {
  readonly isRegistered: boolean;
  /** Absent in answers of a new leader that does not know yet. */
  readonly metadataNodes?: readonly MetadataNodeEntry[];
  /** The end of the leader's history. */
  readonly history?: History;
}

/**
 * The root state for gateways and curators. `full` replaces everything, `delta` contains only
 * changes. `version` is the root log index of this state, confirmed by the leader's quorum.
 */
export type WatchResult = {
  /** The end of the leader's history. */
  readonly history?: History;
  /** The quorum confirmed the state at least this long after the request had arrived. */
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
  /** See `SetDocument`. */
  readonly documents: readonly (readonly [name: string, text: string])[];
  readonly settings: ClusterSettings;
  readonly nodes: readonly StorageNodeEntry[];
  readonly disks: readonly DiskEntry[];
  readonly groups: readonly PlacementGroup[];
  /** Always the complete list, also in deltas. */
  readonly metadataNodes: readonly MetadataNodeEntry[];
  readonly intents: readonly Intent[];
  /** Always the present state, also in deltas. Null before the first change. */
  readonly regionState: RegionState | null;
  /** Absent before the first report, and in a delta without a new one. */
  readonly usage?: UsageReport;
  readonly buckets: readonly BucketRecord[];
  /** Empty unless requested. */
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
  /** Keys of the removed intents. */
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
  /** True while the replica abstains, until it has restored the data that it lost. */
  readonly isDamaged: boolean;
  /** True from the finding of a rotten file until the replica is rebuilt. */
  readonly hasRottenFile?: boolean;
  /** Version of the code that applies entries. Only replicas of one version are comparable. */
  readonly applyVersion: number;
  /** Hashes chained over the applied changes. The last one is at the applied index. */
  readonly digests: readonly StateMark[];
  /** Hashes over all records, as a scan read them back. */
  readonly stateScans: readonly StateMark[];
}

/** True for a replica that others may copy, or rely on. */
export function isSound({ isDamaged, hasRottenFile }: ReplicaIntegrity): boolean {
  return !isDamaged && hasRottenFile !== true;
}

/** A committed log entry that a replica cannot apply. The replica has halted before it. */
export interface FailedEntry {
  readonly index: number;
  readonly term: number;
  /** The name of its command, and the object that it concerns. */
  readonly command: string;
  readonly error: string;
}

/** Data that a metadata node rebuilds, usually because it is damaged. */
export interface MetadataFinding {
  /** Null for data that all groups share. */
  readonly group: string | null;
  readonly problem: 'log' | 'votes' | 'snapshot' | 'state' | 'replica';
  /** `local`: rebuilt from other data of this node. `peers`: restored from the leader. */
  readonly remedy: 'local' | 'peers';
  readonly foundMs: number;
  /**
   * True when no damage was found, but the state is rebuilt because of a crash loop.
   * Absent means real damage.
   */
  readonly isPrecaution?: boolean;
}

/** The leader of a group as one node sees it. The information may be out of date. */
export interface GroupLeader {
  readonly group: string;
  readonly term: number;
  readonly leader: string | null;
  /** When the node saw this, by its own clock. */
  readonly wallMs: number;
}

/** A storage node according to its last heartbeat to the root leader. */
export interface StorageSighting extends NodeHeartbeat {
  readonly ageMs: number;
  /** Set while the node answers but is kept `down`, because it went down repeatedly. */
  readonly holdDown?: {
    /** Remaining time, if the node keeps answering. */
    readonly leftMs: number;
    /** How often the node went down recently. */
    readonly downs: number;
  };
}

/** How large an index group is, and where it stands with its splits. */
interface SlotsStatus {
  /** The last split that it has taken part in; 0 for none. */
  readonly split: number;
  /** True until it has deleted the records that the split gave away. */
  readonly isSweeping: boolean;
  /** Versions and delete markers, with those that wait for the sweep. */
  readonly versions: number;
  /** Of its newest snapshot. */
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
    /** Only for an index group. */
    readonly slots?: SlotsStatus | undefined;
  }[];
  /** Damage that the node found in its own data since its process started, newest last. */
  readonly findings: readonly MetadataFinding[];
  /** The list in this replica of `root`, which may be out of date. */
  readonly metadataNodes: readonly MetadataNodeEntry[];
  readonly volume: VolumeStatus;
  /** The node serves nothing, because the disks of its server have seen newer metadata. */
  readonly isOlderThanDisks?: boolean;
  /** Absent until a majority has reported its time, and from release 1.0. */
  readonly clock?: ClockStatus | undefined;
  /** Only on the root leader: the last heartbeat of each storage node, with its statistics. */
  readonly storage: readonly StorageSighting[];
  /** Only on the root leader: after a node is down for this long, its slots move to other nodes. */
  readonly nodeGraceMs?: number;
}
