/**
 * The cluster map: nodes, disks, placement groups and their states, as pure data. It is committed
 * in the root Raft group, and every gateway and curator watches it.
 */
import { addTo } from '@azimuth/common';

export type NodeId = string;
export type ZoneId = string;
/** 32 hexadecimal digits, chosen anew each time the disk is formatted. */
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
  /** The node's IP address since its last startup, if reported. See {@link currentHostOf}. */
  readonly ip?: string | undefined;
  /** Port of the HTTP shard server. */
  readonly bulkPort: number;
  /** Port of the gRPC server (sessions, statistics, health). */
  readonly rpcPort: number;
  readonly adminPort: number;
  /** Identifies one run of the node's process. It changes at every startup. */
  readonly incarnation: string;
  readonly state: NodeState;
  /** Start of the present outage on the leader's clock; absent while the node is up. */
  readonly downSinceMs?: number;
  /**
   * The number of metadata recoveries and restores so far; absent if none. Requests to the node
   * carry it, and the node refuses those with a lower number, whose cluster map is obsolete.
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
  /** The timestamp of the Raft entry that marked the disk `down`. Absent in other states. */
  readonly downSinceMs?: number;
  /** The label by which storage classes choose their disks. Absent for the default pool. */
  readonly pool?: string | undefined;
  /** When a check proved that this draining disk holds no referenced data; absent before that. */
  readonly drainedMs?: number;
}

export type IntentScope = 'disk' | 'node' | 'zone';

/**
 * What an operator wants for a disk, a node or a zone. Without an intent it is in service.
 * - `drain`: it keeps serving while its shards move to other disks.
 * - `replace`: like `drain`, but it counts as lost if down. Its data need not fit on the remaining
 *   disks, because new hardware will take it.
 * - `retire`: it will not return. It gets no writes, and its shards move.
 * - `maintenance`: it is away for a while. It gets no writes, and its shards stay.
 */
export type IntentKind = 'drain' | 'replace' | 'retire' | 'maintenance';

export interface Intent {
  readonly scope: IntentScope;
  /** Disk id, node id or zone. */
  readonly name: string;
  readonly kind: IntentKind;
  readonly sinceMs: number;
}

/** Placement group state. A `sealed` group takes no new blobs: it is in backfill or retired. */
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
   * True for a group with fewer shards than the configured k + m, opened to take writes during an
   * outage. Its blobs are rewritten to normal groups when the nodes return.
   */
  readonly isReduced: boolean;
  /** The shard slot being moved, if any. It switches disks once the target has its shards. */
  readonly backfill: { readonly slot: number; readonly targetDiskId: DiskId } | null;
  /** Set if all the group's disks are in this zone (ONEZONE_IA). Losing the zone loses the data. */
  readonly zone?: ZoneId;
  /**
   * Marks a temporary placement group, created while the cluster had only one zone. It changes from
   * `used` to `emptied` once a check has proved that no object references it any more.
   */
  readonly interim?: 'used' | 'emptied';
  /**
   * Set once all blobs were rewritten elsewhere with a new erasure profile. This does not make the
   * group safe to delete: an upload in progress may still commit a blob to it.
   */
  readonly isConverted?: true;
  /** The group's disks whose loss an operator has accepted. See `isLossAccepted`. */
  readonly acceptedLoss?: readonly DiskId[];
  /** The only storage class that uses this placement group. Absent for shared groups. */
  readonly storageClass?: string;
}

export interface ClassSettings {
  /** Gives the storage class its own placement groups, with this profile and disk pool. */
  readonly placement?:
    { readonly profile: Profile; readonly pool?: string | undefined } | undefined;
  /** How long a restore takes, by retrieval tier (S-7). */
  readonly restoreSeconds?: Readonly<Record<string, number>> | undefined;
}

/** Cluster-wide layout. Fixed at bootstrap, except for `zones`, `classes` and `erasureProfile`. */
export interface ClusterSettings {
  readonly clusterId: string;
  readonly region: string;
  readonly zones: readonly ZoneId[];
  /** The erasure coding k and m of objects larger than `replicaBytesMax`. */
  readonly erasureProfile: Profile;
  /** Redundancy of non-inline objects up to `replicaBytesMax`. With k = 1, that is m + 1 copies. */
  readonly replicaProfile: Profile;
  readonly inlineBytesMax: number;
  readonly replicaBytesMax: number;
  /** Bytes of one shard in a full stripe. */
  readonly blockBytes: number;
  /** The current number of Raft groups over which object metadata is partitioned. */
  readonly indexGroups: number;
  /** The number of index groups at bootstrap. Absent while `indexGroups` is still that number. */
  readonly foundedIndexGroups?: number;
  /** The number of index groups that an operator has requested. */
  readonly wantedIndexGroups?: number;
  /** The loss that acknowledged data survives: a zone (default), or a zone and one more node. */
  readonly survive?: 'zone' | 'zone+1';
  /** Day length for lifecycle rules and restores, to test them faster (L-25). Absent: 24 hours. */
  readonly lifecycleDaySeconds?: number;
  /** True when the cluster may bootstrap with one zone, and spread its data once more are added. */
  readonly canGrow?: boolean;
  /** The Raft state machine version that all metadata nodes support. Absent until first agreed. */
  readonly applyVersion?: number;
  /** The operator's settings for each storage class, by class name. */
  readonly classes?: Readonly<Record<string, ClassSettings>>;
}

export interface ClusterMap {
  /** The root Raft group's log index at the last change to the map. */
  readonly version: number;
  readonly settings: ClusterSettings;
  readonly nodes: ReadonlyMap<NodeId, StorageNodeEntry>;
  readonly disks: ReadonlyMap<DiskId, DiskEntry>;
  readonly groups: ReadonlyMap<number, PlacementGroup>;
  /** Operator intents, such as drain or maintenance, by `intentKey`. Absent if there are none. */
  readonly intents?: ReadonlyMap<string, Intent>;
  /** Whether the region is active or passive. Absent until the first change, meaning active. */
  readonly regionState?: RegionState;
  /** Last measured disk usage. Absent, meaning empty disks, until some disk is 1 % full. */
  readonly usage?: Usage | undefined;
  /** Restricts placement to this disk pool. Set only in a storage class's view (`mapOfClass`). */
  readonly pool?: string | undefined;
}

/** Disk usage as last measured. It is a placement hint, and never used for safety decisions. */
export interface Usage {
  /** Bytes that a placement group stores on each of its disks, by `pgId`. Absent if empty. */
  readonly slotBytes: ReadonlyMap<number, number>;
  /** The used bytes of each disk, including shards that await deletion. */
  readonly diskBytes: ReadonlyMap<DiskId, number>;
}

/** A region's failover state. A passive region accepts replicated writes, but none from clients. */
export interface RegionState {
  readonly mode: 'active' | 'passive';
  /** How often the region has switched between active and passive. */
  readonly epoch: number;
  /** When the region last switched between active and passive; 0 if it never has. */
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

/** The key in `ClusterMap.intents` of an operator's request, such as to drain a disk. */
export function intentKey(scope: IntentScope, name: string): string {
  return `${scope}/${name}`;
}

/** Returns the operator requests, such as a drain, for a disk, its node and its zone. */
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

/** Returns the drain, replace or retire intent that applies to a disk, or null. */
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

/** True if the cluster was bootstrapped with one zone, expecting more, and still has only one. */
export function awaitsZones({ settings }: Pick<ClusterMap, 'settings'>): boolean {
  return settings.canGrow === true && settings.zones.length === 1;
}

/** True when every disk of the placement group is writable now. */
export function isGroupWritable(map: ClusterMap, group: PlacementGroup): boolean {
  return group.slots.every((diskId) => isDiskWritable(map, diskId));
}

/** Counts the shard slots that these placement groups have on each disk. */
export function countSlots(groups: Iterable<PlacementGroup>): Map<DiskId, number> {
  const counts = new Map<DiskId, number>();
  for (const { slots } of groups) for (const diskId of slots) addTo(counts, diskId);
  return counts;
}

export function shardCount(profile: Profile): number {
  return profile.k + profile.m;
}

export function isSameProfile(a: Profile, b: Profile): boolean {
  return a.k === b.k && a.m === b.m;
}

/**
 * The address at which to reach a storage node. Prefers its IP: a restarted pod gets a new address,
 * and DNS may return the old one for up to half a minute.
 */
export function currentHostOf({ host, ip }: Pick<StorageNodeEntry, 'host' | 'ip'>): string {
  return ip ?? host;
}
