/**
 * The cluster map: nodes, disks, placement groups and their states. It is committed in the `root`
 * group, and every gateway and curator watches it. This file contains pure data. The functions of
 * this package make decisions from it.
 */
import { addTo } from '@azimuth/common';

export type NodeId = string;
export type ZoneId = string;
/**
 * 32 hexadecimal digits, chosen when the disk is formatted. A disk that is formatted again gets a
 * new id.
 */
export type DiskId = string;
/** 32 hexadecimal digits. For their meaning, see `blob-id.ts` in `@azimuth/records`. */
export type BlobId = string;

/** k data shards and m parity shards; k = 1 is replication with m + 1 copies. */
export interface Profile {
  readonly k: number;
  readonly m: number;
}

export type NodeState = 'up' | 'down';

export interface StorageNodeEntry {
  readonly nodeId: NodeId;
  readonly zone: ZoneId;
  readonly host: string;
  /** The address of this incarnation, if it has told one. See {@link currentHostOf}. */
  readonly ip?: string | undefined;
  /** Port of the HTTP shard server. */
  readonly bulkPort: number;
  /** Port of the gRPC server (sessions, statistics, health). */
  readonly rpcPort: number;
  readonly adminPort: number;
  /** Changes at every start of the process. */
  readonly incarnation: string;
  readonly state: NodeState;
  /** Start of the present outage on the leader's clock; absent while the node is up. */
  readonly downSinceMs?: number;
  /**
   * The recovery epoch of this map; absent before the first recovery. Requests to the node carry
   * it, and the node refuses those that were made from the map of an earlier epoch.
   */
  readonly recoveryEpoch?: number;
}

/**
 * `online` accepts writes · `full` serves only reads and deletes · `fenced` had a failed fsync: it
 * serves only reads and must be replaced · `down` hangs or does not open, and may return · `lost`
 * will not return: its node runs without it, or an operator declared it lost.
 */
export type DiskState = 'online' | 'full' | 'fenced' | 'down' | 'lost';

export interface DiskEntry {
  readonly diskId: DiskId;
  readonly nodeId: NodeId;
  readonly zone: ZoneId;
  readonly capacityBytes: number;
  readonly state: DiskState;
  /** Set while the state is `down`: since when, by the time of the log. */
  readonly downSinceMs?: number;
  /** The label by which storage classes choose their disks. Absent for the default pool. */
  readonly pool?: string | undefined;
  /** When a check proved that a leaving disk holds no referenced data; absent before that. */
  readonly drainedMs?: number;
}

export type IntentScope = 'disk' | 'node' | 'zone';

/**
 * What an operator wants for a disk, a node or a zone. Without an intent it is in service.
 *
 * `drain` keeps serving while its slots move to other disks · `replace` does the same, but does not
 * wait for a return, and takes as long as needed until the successor is there · `retire` will not
 * return: it gets no writes, and its slots move · `maintenance` is away for a while: it gets no
 * writes, and none of its slots move.
 */
export type IntentKind = 'drain' | 'replace' | 'retire' | 'maintenance';

export interface Intent {
  readonly scope: IntentScope;
  /** Disk id, node id or zone. */
  readonly name: string;
  readonly kind: IntentKind;
  readonly sinceMs: number;
}

/**
 * `active` accepts new blobs · `sealed` does not, because a slot is being backfilled or the group
 * is retired.
 */
export type GroupState = 'active' | 'sealed';

export interface PlacementGroup {
  readonly pgId: number;
  readonly profile: Profile;
  /**
   * The disk of shard i. There are n = k + m distinct disks. No zone holds more than m of them. In
   * a group within one zone, no node holds more than m.
   */
  readonly slots: readonly DiskId[];
  readonly state: GroupState;
  /**
   * True for a group that was opened because no whole normal group was left. Its blobs are
   * re-striped when nodes return.
   */
  readonly isReduced: boolean;
  /**
   * A slot that is moving to another disk. Its shards are rebuilt there before the slot changes.
   */
  readonly backfill: { readonly slot: number; readonly targetDiskId: DiskId } | null;
  /**
   * The zone of all slots. The blobs are lost with this zone (storage class ONEZONE_IA). Absent
   * when the group is spread over the zones.
   */
  readonly zone?: ZoneId;
  /**
   * Set for a group inside one `zone` that takes all blobs until the cluster has more zones.
   * `emptied`: a check has proved that no object refers to it any more.
   */
  readonly interim?: 'used' | 'emptied';
  /**
   * Set when a pass has moved all blobs out of this superseded group. It shows the progress, and
   * permits no deletion: an upload that began before may still commit.
   */
  readonly isConverted?: true;
  /** The disks of its slots whose loss an operator has accepted. See `isLossAccepted`. */
  readonly acceptedLoss?: readonly DiskId[];
  /** The only class that uses this group. Absent for groups of all classes without a placement. */
  readonly storageClass?: string;
}

/** What an operator has chosen for a storage class. */
export interface ClassSettings {
  /** With a placement, the class has placement groups of its own. */
  readonly placement?:
    { readonly profile: Profile; readonly pool?: string | undefined } | undefined;
  /** How long a restore takes, by retrieval tier (S-7). */
  readonly restoreSeconds?: Readonly<Record<string, number>> | undefined;
}

/** Fixed when the cluster is created, except for `zones`, `classes` and `erasureProfile`. */
export interface ClusterSettings {
  readonly clusterId: string;
  readonly region: string;
  readonly zones: readonly ZoneId[];
  /** Profile of bodies above `replicaBytesMax`. */
  readonly erasureProfile: Profile;
  /** Profile of bodies above `inlineBytesMax`, up to `replicaBytesMax`. */
  readonly replicaProfile: Profile;
  readonly inlineBytesMax: number;
  readonly replicaBytesMax: number;
  /** Bytes of one shard in a full stripe. */
  readonly blockBytes: number;
  /** The number of index groups now. Each split adds one. */
  readonly indexGroups: number;
  /** Their number before the first split. Absent until then. */
  readonly foundedIndexGroups?: number;
  /** An operator has asked for this many. */
  readonly wantedIndexGroups?: number;
  /**
   * The loss that acknowledged data survives: a zone, or a zone and then one more node. Absent:
   * `zone`.
   */
  readonly survive?: 'zone' | 'zone+1';
  /** For trials: the length of a day for lifecycle rules and restores (L-25). Absent: 24 hours. */
  readonly lifecycleDaySeconds?: number;
  /**
   * True when the cluster may start with one zone and get more. It has interim groups till then.
   */
  readonly canGrow?: boolean;
  /**
   * Every metadata node applies entries with at least this version. Absent before the first round.
   */
  readonly applyVersion?: number;
  /** By the name of the storage class. */
  readonly classes?: Readonly<Record<string, ClassSettings>>;
}

export interface ClusterMap {
  /** The root log index of the last change. */
  readonly version: number;
  readonly settings: ClusterSettings;
  readonly nodes: ReadonlyMap<NodeId, StorageNodeEntry>;
  readonly disks: ReadonlyMap<DiskId, DiskEntry>;
  readonly groups: ReadonlyMap<number, PlacementGroup>;
  /** By `intentKey`. Absent when there are no intents. */
  readonly intents?: ReadonlyMap<string, Intent>;
  /** Absent before the first change. The region is then active. */
  readonly regionState?: RegionState;
  /** Absent until a disk is filled to 1 %. All slots and disks count as empty till then. */
  readonly usage?: Usage | undefined;
  /** The planner places slots on the disks of this pool. Only `mapOfClass` sets it. */
  readonly pool?: string | undefined;
}

/** What the disks hold, as it was last measured. It guides placement, and proves nothing. */
export interface Usage {
  /** The bytes of one slot, by `pgId`. Groups without bytes are absent. */
  readonly slotBytes: ReadonlyMap<number, number>;
  /** The used bytes of each disk, with its strays and its garbage. */
  readonly diskBytes: ReadonlyMap<DiskId, number>;
}

/** Whether a region takes the writes of clients. A passive region takes only replicas. */
export interface RegionState {
  readonly mode: 'active' | 'passive';
  /** The number of changes so far. */
  readonly epoch: number;
  /** When the last change was made; 0 before the first. */
  readonly changedMs: number;
}

export function regionStateOf(map: { readonly regionState?: RegionState | null }): RegionState {
  return map.regionState ?? { mode: 'active', epoch: 0, changedMs: 0 };
}

export const SHARDS_PER_BLOB_MAX = 32;

/** True when shards on this disk can be read now. */
export function isDiskReadable(map: ClusterMap, diskId: DiskId): boolean {
  const disk = map.disks.get(diskId);
  if (disk === undefined || disk.state === 'lost' || disk.state === 'down') return false;
  return map.nodes.get(disk.nodeId)?.state === 'up';
}

/** True when shards can be written to this disk now. */
export function isDiskWritable(map: ClusterMap, diskId: DiskId): boolean {
  if (!isDiskReadable(map, diskId) || map.disks.get(diskId)?.state !== 'online') return false;
  return intentsOf(map, diskId).every(({ kind }) => kind !== 'maintenance' && kind !== 'retire');
}

/** Returns the key of an intent in `ClusterMap.intents`. */
export function intentKey(scope: IntentScope, name: string): string {
  return `${scope}/${name}`;
}

/** The intents that concern a disk: its own, its node's and its zone's. */
export function intentsOf(map: ClusterMap, diskId: DiskId): readonly Intent[] {
  const disk = map.disks.get(diskId);
  if (map.intents === undefined || map.intents.size === 0 || disk === undefined) return NO_INTENTS;
  return [
    map.intents.get(intentKey('disk', diskId)),
    map.intents.get(intentKey('node', disk.nodeId)),
    map.intents.get(intentKey('zone', disk.zone)),
  ].filter((intent) => intent !== undefined);
}

const NO_INTENTS: readonly Intent[] = [];

/**
 * Returns the intent because of which a disk should be emptied; null when the disk may hold slots.
 */
export function leavingIntent(map: ClusterMap, diskId: DiskId): Intent | null {
  return intentsOf(map, diskId).find(({ kind }) => kind !== 'maintenance') ?? null;
}

/** Returns the zones that should hold data: all except drained and retired ones. */
export function zonesInService({ settings, intents }: ClusterMap): readonly ZoneId[] {
  return settings.zones.filter((zone) => {
    const kind = intents?.get(intentKey('zone', zone))?.kind;
    return kind === undefined || kind === 'maintenance';
  });
}

/** True while a cluster that can grow has only its first zone. */
export function awaitsZones({ settings }: Pick<ClusterMap, 'settings'>): boolean {
  return settings.canGrow === true && settings.zones.length === 1;
}

/** True when every slot of the group can be written now. */
export function isGroupWhole(map: ClusterMap, group: PlacementGroup): boolean {
  return group.slots.every((diskId) => isDiskWritable(map, diskId));
}

/** Counts the slots that these groups have on each disk. */
export function countSlots(groups: Iterable<PlacementGroup>): Map<DiskId, number> {
  const counts = new Map<DiskId, number>();
  for (const { slots } of groups) for (const diskId of slots) addTo(counts, diskId);
  return counts;
}

export function shardCount(profile: Profile): number {
  return profile.k + profile.m;
}

/**
 * Where to connect to a storage node. A pod has a new address after each start, and for up to half
 * a minute DNS still answers with the old one, at which nobody answers.
 */
export function currentHostOf({ host, ip }: Pick<StorageNodeEntry, 'host' | 'ip'>): string {
  return ip ?? host;
}
