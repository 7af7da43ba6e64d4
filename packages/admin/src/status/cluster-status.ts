import { hasSources, intentKey, intentsOf, isDiskReadable, isGroupWhole } from '@azimuth/placement';
import type { ClusterMap, DiskId, PlacementGroup } from '@azimuth/placement';
import { countOutboxEntries } from '@azimuth/records';
import type {
  IndexQueries,
  MetadataFinding,
  MetadataStatus,
  OutboxEntryCounts,
  RepairRecord,
  VolumeStatus,
} from '@azimuth/records';

import { groupsLedBy, haltedGroups, rootLeaderOf } from '../metadata-answers';
import type { HaltedGroup, KnownMetadataNode, MetadataAnswers } from '../metadata-answers';
import { byRaftGroup, durabilityStatement } from './durability-statement';
import type { DurabilityStatement, RepairAnswers } from './durability-statement';
import { outagesOf, waitingShare } from './outages';
import type { OutageStatus } from './outages';
import { summarizeScrub } from './scrub-status';
import type { ScrubAnswer, ScrubZoneStatus } from './scrub-status';

export type OutboxCounts = IndexQueries['CountOutbox']['result'];

/** The answers of the cluster. Null means that a question was not answered. */
export interface ClusterAnswers extends MetadataAnswers {
  readonly map: ClusterMap | null;
  readonly outboxes: readonly { readonly group: string; readonly counts: OutboxCounts | null }[];
  /** Shards on disks that cannot be read now, estimated from the other disks of their groups. */
  readonly unreadableShards: number | null;
  /**
   * Corrupt shards that are still referenced, by disk. A disk without an entry counts all of its
   * corrupt shards.
   */
  readonly corruptShards: ReadonlyMap<DiskId, number>;
  readonly repairs: RepairAnswers | null;
  /** Progress of the repair; null when it is unknown. */
  readonly repair: RepairRecord | null;
  /** Scrub progress of the disks whose nodes answer. */
  readonly scrubs: readonly ScrubAnswer[];
  /** Time of the answers. */
  readonly nowMs: number;
}

export interface ClusterStatus {
  readonly clusterId: string | null;
  readonly region: string | null;
  readonly zones: readonly ZoneStatus[];
  readonly metadata: readonly MetadataNodeStatus[];
  readonly raftGroups: readonly RaftGroupStatus[];
  readonly storage: readonly StorageNodeStatus[];
  readonly placementGroups: PlacementGroupCounts;
  readonly slots: SlotWork;
  /** The losses that all data survives now; null without a cluster map. */
  readonly durability: DurabilityStatement | null;
  readonly backlog: OutboxEntryCounts & {
    /** Share of the repair work that waits for disks, from 0 to 1; null when unknown. */
    readonly waitingShare: number | null;
  };
  /** Zones and storage nodes that are out, and for how long; empty without a cluster map. */
  readonly outages: readonly OutageStatus[];
  /** Stored data that metadata nodes had to rebuild, newest last. */
  readonly findings: readonly (MetadataFinding & { readonly nodeId: string })[];
  /** Replicas that do not vote until they have recovered their lost data. */
  readonly damagedReplicas: readonly { readonly nodeId: string; readonly group: string }[];
  readonly haltedGroups: readonly HaltedGroup[];
  readonly repair: RepairRecord | null;
  /** Progress of the scrubs; empty without a cluster map. */
  readonly scrub: readonly ScrubZoneStatus[];
  /** Shards to rebuild, corrupt shards, and shards on unreadable disks; null when unknown. */
  readonly shardsMissing: number | null;
}

export interface ZoneStatus {
  readonly zone: string;
  /** `down` when none of its storage nodes is up or, if none is known, of its metadata nodes. */
  readonly state: 'up' | 'down';
  /** The state that an operator requested: `maintenance`, `drain`, …; null in service. */
  readonly intent: string | null;
  readonly storageNodesUp: number;
  readonly storageNodes: number;
  readonly metadataNodesUp: number;
  readonly metadataNodes: number;
}

export interface MetadataNodeStatus extends KnownMetadataNode {
  readonly isReachable: boolean;
  /** The Raft groups that this node leads. */
  readonly leads: readonly string[];
  /** Null when the node does not report it. */
  readonly volume: VolumeStatus | null;
}

export interface RaftGroupStatus {
  readonly group: string;
  readonly leader: string | null;
  readonly term: number;
  readonly commitIndex: number;
  /** Entries that the slowest answering replica has not applied yet. */
  readonly applyLag: number;
}

export interface StorageNodeStatus {
  readonly nodeId: string;
  readonly zone: string;
  readonly state: string;
  readonly disks: readonly DiskStatus[];
}

export interface DiskStatus {
  readonly diskId: string;
  readonly state: string;
  /**
   * The state that an operator requested for the disk, its node or its zone. `drained` when the
   * disk provably holds no referenced data. Null in service.
   */
  readonly intent: string | null;
  readonly capacityBytes: number;
  /** Null when the root leader has received no heartbeat from the node. */
  readonly usedBytes: number | null;
  readonly shardCount: number | null;
  /** Corrupt shards that the node reports; some may belong to deleted objects. */
  readonly corruptShards: number;
}

/** Placement groups by state. Each group counts once. */
export interface PlacementGroupCounts {
  readonly whole: number;
  /** Groups with a slot that cannot be written or is being moved. */
  readonly degraded: number;
  /** Groups opened while a node or zone was out. Their blobs will be re-striped. */
  readonly reduced: number;
}

/** The repair of whole slots. Their shards are in no outbox, so the curator counts none. */
export interface SlotWork {
  readonly moving: number;
  readonly unreadable: number;
  /** Groups with too few readable slots to rebuild the others. */
  readonly groupsWithoutSources: number;
}

/** Counts nothing without a map. */
export function slotWorkOf(map: ClusterMap | null): SlotWork {
  if (map === null) return { moving: 0, unreadable: 0, groupsWithoutSources: 0 };
  const damaged = unreadableSlots(map);
  return {
    moving: [...map.groups.values()].filter(({ backfill }) => backfill !== null).length,
    unreadable: damaged.reduce((sum, { slots }) => sum + slots.length, 0),
    groupsWithoutSources: damaged.filter(({ group }) => !hasSources(map, group)).length,
  };
}

/** False when some data cannot be read, or when a part of the cluster does not answer. */
export function servesAllData({ shardsMissing, durability }: ClusterStatus): boolean {
  return shardsMissing !== null && durability !== null && durability.losses.length > 0;
}

/** Builds the status from the answers. Pure. */
export function summarizeCluster(answers: ClusterAnswers): ClusterStatus {
  const { map, statuses, outboxes } = answers;
  const storage = map === null ? [] : storageNodes(map, statuses);
  const metadata = answers.metadataNodes.map(({ nodeId, zone, state, mayLead }) => ({
    nodeId,
    zone,
    state,
    mayLead,
    isReachable: statuses.some((status) => status.nodeId === nodeId),
    leads: groupsLedBy(nodeId, statuses),
    volume: statuses.find((status) => status.nodeId === nodeId)?.volume ?? null,
  }));
  const sum = (pick: (counts: OutboxCounts) => number): number =>
    outboxes.reduce((total, { counts }) => total + (counts === null ? 0 : pick(counts)), 0);
  const corrupt = storage
    .filter(({ state }) => state === 'up')
    .flatMap(({ disks }) => disks)
    .reduce(
      (total, disk) => total + (answers.corruptShards.get(disk.diskId) ?? disk.corruptShards),
      0,
    );
  const isKnown =
    map !== null &&
    answers.unreadableShards !== null &&
    outboxes.length === map.settings.indexGroups &&
    outboxes.every(({ counts }) => counts !== null);
  return {
    clusterId: map?.settings.clusterId ?? null,
    region: map?.settings.region ?? null,
    zones: zoneStatuses(map, storage, metadata),
    metadata,
    raftGroups: raftGroups(statuses),
    storage,
    placementGroups: countGroups(map),
    slots: slotWorkOf(map),
    durability: map === null ? null : durabilityStatement({ ...answers, map }),
    backlog: {
      ...countOutboxEntries((name) => sum((counts) => counts[name])),
      waitingShare: map === null ? null : waitingShare(map, answers.repairs?.entries),
    },
    outages:
      map === null ? [] : outagesOf({ map, leader: rootLeaderOf(statuses), nowMs: answers.nowMs }),
    findings: statuses
      .flatMap(({ nodeId, findings }) => findings.map((finding) => ({ ...finding, nodeId })))
      .sort((a, b) => a.foundMs - b.foundMs),
    damagedReplicas: statuses.flatMap(({ nodeId, groups }) =>
      groups.filter(({ integrity }) => integrity.isDamaged).map(({ group }) => ({ nodeId, group })),
    ),
    haltedGroups: haltedGroups(statuses),
    repair: answers.repair,
    scrub: map === null ? [] : summarizeScrub(map, answers.scrubs),
    shardsMissing: isKnown
      ? sum((counts) => counts.missingShards) + answers.unreadableShards + corrupt
      : null,
  };
}

/**
 * Slots that cannot be read now, by group. Their shards count as missing until the disk is back.
 */
export function unreadableSlots(
  map: ClusterMap,
): { readonly group: PlacementGroup; readonly slots: readonly number[] }[] {
  // An emptied interim group has no blobs, and may have no other disk that could say so.
  return [...map.groups.values()]
    .filter(({ interim }) => interim !== 'emptied')
    .map((group) => ({
      group,
      slots: group.slots.flatMap((diskId, slot) => (isDiskReadable(map, diskId) ? [] : [slot])),
    }))
    .filter(({ slots }) => slots.length > 0);
}

function storageNodes(map: ClusterMap, statuses: readonly MetadataStatus[]): StorageNodeStatus[] {
  const heard = new Map(
    statuses.flatMap(({ storage }) => storage.map((entry) => [entry.nodeId, entry] as const)),
  );
  return [...map.nodes.values()].map((node) => ({
    nodeId: node.nodeId,
    zone: node.zone,
    state: node.state,
    disks: [...map.disks.values()]
      .filter((disk) => disk.nodeId === node.nodeId)
      .map((disk) => {
        const seen = heard.get(node.nodeId)?.disks.find(({ diskId }) => diskId === disk.diskId);
        return {
          diskId: disk.diskId,
          state: disk.state,
          intent:
            disk.drainedMs === undefined
              ? (intentsOf(map, disk.diskId)[0]?.kind ?? null)
              : 'drained',
          capacityBytes: disk.capacityBytes,
          usedBytes: seen?.usedBytes ?? null,
          shardCount: seen?.shardCount ?? null,
          corruptShards: seen?.corruptShards ?? 0,
        };
      }),
  }));
}

function zoneStatuses(
  map: ClusterMap | null,
  storage: readonly StorageNodeStatus[],
  metadata: readonly MetadataNodeStatus[],
): ZoneStatus[] {
  const zones = map?.settings.zones ?? [...new Set(metadata.map(({ zone }) => zone))];
  return zones.map((zone) => {
    const ofZone = storage.filter((node) => node.zone === zone);
    const voters = metadata.filter((node) => node.zone === zone && node.state !== 'joining');
    const up = ofZone.filter(({ state }) => state === 'up');
    const metadataNodesUp = voters.filter(({ isReachable }) => isReachable).length;
    return {
      zone,
      state: (ofZone.length > 0 ? up.length : metadataNodesUp) > 0 ? 'up' : 'down',
      intent: map?.intents?.get(intentKey('zone', zone))?.kind ?? null,
      storageNodesUp: up.length,
      storageNodes: ofZone.length,
      metadataNodesUp,
      metadataNodes: voters.length,
    };
  });
}

function raftGroups(statuses: readonly MetadataStatus[]): RaftGroupStatus[] {
  const names = new Set(statuses.flatMap(({ groups }) => groups.map(({ group }) => group)));
  return [...names].sort(byRaftGroup).map((name) => {
    const views = statuses.flatMap(({ nodeId, groups }) =>
      groups.filter(({ group }) => group === name).map((view) => ({ ...view, nodeId })),
    );
    const term = Math.max(...views.map((view) => view.term));
    const commitIndex = Math.max(...views.map((view) => view.commitIndex));
    // Only the leader of the newest term counts: an old leader may not know yet that it lost its
    // role.
    const leader = views.find((view) => view.role === 'leader' && view.term === term);
    return {
      group: name,
      leader: leader?.nodeId ?? null,
      term,
      commitIndex,
      applyLag: commitIndex - Math.min(...views.map((view) => view.lastApplied)),
    };
  });
}

function countGroups(map: ClusterMap | null): PlacementGroupCounts {
  const counts = { whole: 0, degraded: 0, reduced: 0 };
  if (map === null) return counts;
  for (const group of map.groups.values()) {
    if (group.interim === 'emptied') continue;
    if (group.isReduced) counts.reduced += 1;
    else if (isGroupWhole(map, group) && group.backfill === null) counts.whole += 1;
    else counts.degraded += 1;
  }
  return counts;
}
