import { sumOf } from '@azimuth/common';
import {
  canMove,
  intentKey,
  intentsOf,
  isBeyondParity,
  isDiskReadable,
  isGroupWritable,
  isLossAccepted,
  isVacant,
  TopologyCache,
} from '@azimuth/placement';
import type { ClusterMap, DiskId } from '@azimuth/placement';
import { countOutboxEntries } from '@azimuth/records';
import type { IndexQueries, MetadataStatus, NodeHeartbeat, RepairRecord } from '@azimuth/records';

import {
  groupsLedBy,
  haltedGroups,
  raftGroupsOf,
  rootLeaderOf,
  votersOf,
} from '../metadata-status';
import type { MetadataResponses } from '../metadata-status';
import { summarizeClocks } from './clock-status';
import { durabilityStatement, isOfOneZoneClass } from './durability-statement';
import type { RepairSample } from './durability-statement';
import { blobsBeyondRepair, outagesOf, waitingShare } from './outages';
import { summarizeScrub } from './scrub-status';
import type { DiskScrubProgress } from './scrub-status';

export type OutboxCounts = IndexQueries['CountOutbox']['result'];

/** The raw responses that the cluster status is built from. Null means no response. */
export interface ClusterResponses extends MetadataResponses {
  readonly map: ClusterMap | null;
  readonly outboxes: readonly { readonly group: string; readonly counts: OutboxCounts | null }[];
  /** Shards on unreadable disks, estimated from the other disks of their placement groups. */
  readonly unreadableShards: number | null;
  /** Corrupt shards still referenced, by disk. Without an entry, the node's own count applies. */
  readonly corruptShards: ReadonlyMap<DiskId, number>;
  readonly repairs: RepairSample | null;
  readonly repair: RepairRecord | null;
  /** Scrub progress of the disks whose nodes respond. */
  readonly scrubs: readonly DiskScrubProgress[];
  readonly nowMs: number;
}

export type ClusterStatus = ReturnType<typeof summarizeCluster>;
export type SlotWork = ReturnType<typeof slotWorkOf>;

/** Counts the placement groups' shard positions that are moving to another disk or unreadable. */
export function slotWorkOf(map: ClusterMap | null) {
  if (map === null) return { moving: 0, unreadable: 0, groupsWithoutSources: 0 };
  const degraded = unreadableSlots(map);
  return {
    moving: [...map.groups.values()].filter(({ backfill }) => backfill !== null).length,
    unreadable: sumOf(degraded.map(({ slots }) => slots.length)),
    /** The number of placement groups with too few readable disks to rebuild missing shards. */
    groupsWithoutSources: degraded.filter(({ group }) => !canMove(map, group)).length,
  };
}

function countBeyondParity(map: ClusterMap | null): number {
  if (map === null) return 0;
  return [...map.groups.values()].filter(
    (group) => isBeyondParity(map, group) && !isLossAccepted(map, group) && !isVacant(map, group),
  ).length;
}

/** False when some data cannot be read, or when a part of the cluster does not respond. */
export function servesAllData({ shardsMissing, durability }: ClusterStatus): boolean {
  return shardsMissing !== null && durability !== null && durability.losses.length > 0;
}

/** Builds the cluster status from what the nodes have reported. Pure. */
export function summarizeCluster(responses: ClusterResponses) {
  const { map, statuses, outboxes } = responses;
  const storage = map === null ? [] : storageNodes(map, statuses);
  const metadata = metadataNodes(responses);
  const toRepair = responses.repairs?.entries;
  const sum = (name: keyof OutboxCounts): number =>
    sumOf(outboxes.map(({ counts }) => counts?.[name] ?? 0));
  const corrupt = storage
    .filter(({ state }) => state === 'up')
    .flatMap(({ disks }) => disks)
    .map((disk) => responses.corruptShards.get(disk.diskId) ?? disk.corruptShards);
  const isKnown =
    map !== null &&
    responses.unreadableShards !== null &&
    outboxes.length === map.settings.indexGroups &&
    outboxes.every(({ counts }) => counts !== null);
  return {
    clusterId: map?.settings.clusterId ?? null,
    region: map?.settings.region ?? null,
    zones: zoneStatuses(map, storage, metadata),
    metadata,
    raftGroups: raftGroups(responses),
    storage,
    placementGroups: countGroups(map),
    slots: slotWorkOf(map),
    /** Placement groups with more lost disks than parity, unless an operator accepted the loss. */
    groupsBeyondParity: countBeyondParity(map),
    /** How many further zone and node failures the cluster can take without losing data. */
    durability: map === null ? null : durabilityStatement({ ...responses, map }),
    backlog: {
      ...countOutboxEntries(sum),
      waitingShare: map === null ? null : waitingShare(map, toRepair),
      blobsBeyondRepair: blobsBeyondRepair(map, toRepair),
    },
    outages:
      map === null
        ? []
        : outagesOf({ map, leader: rootLeaderOf(statuses), nowMs: responses.nowMs }),
    /** Reports of local data that a metadata node had to rebuild, newest last. */
    findings: statuses
      .flatMap(({ nodeId, findings }) => findings.map((finding) => ({ ...finding, nodeId })))
      .sort((a, b) => a.foundMs - b.foundMs),
    /** Replicas that do not vote until they have recovered their lost data. */
    damagedReplicas: statuses.flatMap(({ nodeId, groups }) =>
      groups.filter(({ integrity }) => integrity.isDamaged).map(({ group }) => ({ nodeId, group })),
    ),
    haltedGroups: haltedGroups(statuses),
    clock: summarizeClocks(statuses),
    repair: responses.repair,
    scrub: map === null ? [] : summarizeScrub(map, responses.scrubs),
    /** Shards to rebuild, corrupt shards, and shards on unreadable disks; null when unknown. */
    shardsMissing: isKnown
      ? sum('missingShards') + responses.unreadableShards + sumOf(corrupt)
      : null,
  };
}

/**
 * Lists, per placement group, the shard positions whose disk is unreadable. Omits ONEZONE_IA groups
 * with no readable disk, because that storage class need not survive a zone outage.
 */
export function unreadableSlots(map: ClusterMap) {
  return unreadable.get(map, '', () => findUnreadableSlots(map));
}

const unreadable = new TopologyCache<ReturnType<typeof findUnreadableSlots>>();

function findUnreadableSlots(map: ClusterMap) {
  return [...map.groups.values()]
    .filter((group) => !isVacant(map, group))
    .map((group) => ({
      group,
      slots: group.slots.flatMap((diskId, slot) => (isDiskReadable(map, diskId) ? [] : [slot])),
    }))
    .filter(({ slots }) => slots.length > 0)
    .filter(({ group, slots }) => !isOfOneZoneClass(group) || slots.length < group.slots.length);
}

function metadataNodes({ metadataNodes: known, statuses }: MetadataResponses) {
  return known.map(({ nodeId, zone, state, mayLead }) => ({
    nodeId,
    zone,
    state,
    mayLead,
    isReachable: statuses.some((status) => status.nodeId === nodeId),
    isOlderThanDisks: statuses.some(
      (status) => status.nodeId === nodeId && status.isOlderThanDisks,
    ),
    leads: groupsLedBy(nodeId, statuses),
    volume: statuses.find((status) => status.nodeId === nodeId)?.volume ?? null,
  }));
}

function storageNodes(map: ClusterMap, statuses: readonly MetadataStatus[]) {
  const heard = new Map(
    statuses.flatMap(({ storage }) => storage.map((entry) => [entry.nodeId, entry] as const)),
  );
  return [...map.nodes.values()].map((node) => ({
    nodeId: node.nodeId,
    zone: node.zone,
    state: node.state,
    /** The directories of the node's failed disks, if it has reported any. */
    ...downPathsOf(heard.get(node.nodeId)),
    disks: [...map.disks.values()]
      .filter((disk) => disk.nodeId === node.nodeId)
      .map((disk) => {
        const seen = heard.get(node.nodeId)?.disks.find(({ diskId }) => diskId === disk.diskId);
        return {
          diskId: disk.diskId,
          state: disk.state,
          /**
           * What an operator requested for the disk, its node or its zone; null in service.
           * `drained` when the disk provably holds no referenced data.
           */
          intent:
            disk.drainedMs === undefined
              ? (intentsOf(map, disk.diskId)[0]?.kind ?? null)
              : 'drained',
          capacityBytes: disk.capacityBytes,
          /** Bytes in use; null if the root leader has received no heartbeat from the node. */
          usedBytes: seen?.usedBytes ?? null,
          shardCount: seen?.shardCount ?? null,
          /** Corrupt shards as the node reports them. Some may belong to deleted objects. */
          corruptShards: seen?.corruptShards ?? 0,
        };
      }),
  }));
}

function downPathsOf({ downPaths }: Partial<NodeHeartbeat> = {}): Pick<NodeHeartbeat, 'downPaths'> {
  return downPaths === undefined ? {} : { downPaths };
}

function zoneStatuses(
  map: ClusterMap | null,
  storage: ReturnType<typeof storageNodes>,
  metadata: ReturnType<typeof metadataNodes>,
) {
  const zones = map?.settings.zones ?? [...new Set(metadata.map(({ zone }) => zone))];
  return zones.map((zone) => {
    const ofZone = storage.filter((node) => node.zone === zone);
    const voters = metadata.filter((node) => node.zone === zone && node.state !== 'joining');
    const up = ofZone.filter(({ state }) => state === 'up');
    const metadataNodesUp = voters.filter(({ isReachable }) => isReachable).length;
    return {
      zone,
      /** Up if a storage node is up or, in a zone without any, if a metadata node is. */
      state: (ofZone.length > 0 ? up.length : metadataNodesUp) > 0 ? 'up' : 'down',
      /** What an operator requested: `maintenance`, `drain`, …; null in service. */
      intent: map?.intents?.get(intentKey('zone', zone))?.kind ?? null,
      storageNodesUp: up.length,
      storageNodes: ofZone.length,
      metadataNodesUp,
      metadataNodes: voters.length,
    };
  });
}

function raftGroups(responses: MetadataResponses) {
  return raftGroupsOf(responses).map((name) => {
    const voters = votersOf(responses, name).map(({ nodeId }) => nodeId);
    const views = responses.statuses.flatMap(({ nodeId, groups }) =>
      groups.filter(({ group }) => group === name).map((view) => ({ ...view, nodeId })),
    );
    const applied = views
      .filter(({ nodeId }) => voters.includes(nodeId))
      .map((view) => view.lastApplied);
    const term = Math.max(0, ...views.map((view) => view.term));
    const commitIndex = Math.max(0, ...views.map((view) => view.commitIndex));
    // Only the newest term's leader counts: a deposed leader may not know it yet.
    const leader = views.find((view) => view.role === 'leader' && view.term === term);
    return {
      group: name,
      leader: leader?.nodeId ?? null,
      voters,
      term,
      commitIndex,
      /** Entries that the slowest responding voter has not applied yet. */
      applyLag: commitIndex - Math.min(commitIndex, ...applied),
    };
  });
}

/**
 * Counts placement groups by health. `reduced`: created on the remaining nodes during an outage.
 * `degraded`: any other with an unwritable disk or a running backfill.
 */
function countGroups(map: ClusterMap | null) {
  const counts = { whole: 0, degraded: 0, reduced: 0 };
  if (map === null) return counts;
  for (const group of map.groups.values()) {
    if (isVacant(map, group)) continue;
    if (group.isReduced) counts.reduced += 1;
    else if (isGroupWritable(map, group) && group.backfill === null) counts.whole += 1;
    else counts.degraded += 1;
  }
  return counts;
}
