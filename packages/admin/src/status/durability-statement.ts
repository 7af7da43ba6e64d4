import { groupBy, required } from '@azimuth/common';
import {
  describeLosses,
  describeReason,
  groupDurability,
  isDiskAtRisk,
  isVacant,
  survivalClasses,
  survivedLosses,
  TopologyCache,
  weakestLosses,
} from '@azimuth/placement';
import type { ClusterMap, PlacementGroup, SurvivedLosses } from '@azimuth/placement';
import type { OutboxEntry } from '@azimuth/records';

import { raftGroupsOf, votersOf } from '../metadata-status';
import type { MetadataResponses } from '../metadata-status';

/** Most placement groups that the durability report lists individually. */
const GROUPS_SHOWN_MAX = 200;
export const BLOBS_SHOWN_MAX = 20;

/** The losses that data survives, as numbers and in words. */
export interface LossStatement {
  /** Entry z: how many nodes may be lost in addition to any z zones. */
  readonly losses: SurvivedLosses;
  readonly survives: string;
}

export type DurabilityStatement = ReturnType<typeof durabilityStatement>;
export type GroupAtRisk = ReturnType<typeof groupAtRisk>;
export type BlobAtRisk = ReturnType<typeof degradedBlobs>[number];
export type MetadataDurability = ReturnType<typeof metadataDurability>[number];

/** Durability of the placement groups with one erasure profile, judged by the weakest of them. */
export interface ProfileDurability extends LossStatement {
  readonly profile: string;
  readonly isReduced: boolean;
  /** True if each placement group lies in one zone (class ONEZONE_IA) and is lost with it. */
  readonly isOneZone: boolean;
  readonly groups: number;
  /** By zone, the most shards of one stripe that any placement group puts there. */
  readonly slotsByZone: Readonly<Record<string, number>>;
}

/** The cluster state from which to compute how many zone and node failures the data survives. */
export interface DurabilityInputs extends MetadataResponses {
  readonly map: ClusterMap;
  readonly repairs: RepairSample | null;
}

/** A sample of the blobs queued for repair in all index groups, and their total number. */
export interface RepairSample {
  readonly entries: readonly OutboxEntry[];
  readonly total: number;
  /** The object to which each blob belongs, by blob id. */
  readonly objects: ReadonlyMap<string, { readonly bucket: string; readonly key: string }>;
}

/**
 * Computes how many zone and node failures the cluster survives, from its weakest placement group
 * and Raft group. Data stored in a single zone is reported separately. Pure.
 */
export function durabilityStatement(responses: DurabilityInputs) {
  const { map, repairs } = responses;
  const ofGroups = statements.get(map, '', () => statementOfGroups(map));
  const blobsAtRisk = repairs === null ? null : degradedBlobs(map, repairs);
  const metadata = metadataDurability(responses);
  const blobs = (blobsAtRisk ?? []).map((blob) => ({
    ...blob,
    isOneZone: isOfOneZoneClass(map.groups.get(blob.pgId)),
  }));
  const ofData = [...ofGroups.profiles, ...blobs];
  const inOneZone = ofData.filter(({ isOneZone }) => isOneZone);
  return {
    ...weakestOf([...ofData.filter(({ isOneZone }) => !isOneZone), ...metadata]),
    /** The losses that data in a single zone survives; null without such placement groups. */
    oneZone: inOneZone.length === 0 ? null : weakestOf(inOneZone),
    ...ofGroups,
    blobsAtRisk: blobsAtRisk?.slice(0, BLOBS_SHOWN_MAX) ?? null,
    blobsAtRiskTotal: repairs?.total ?? null,
    /** How many of the blobs queued for repair were inspected. `losses` ignores the others. */
    blobsInspected: repairs?.entries.length ?? null,
    metadata,
  };
}

const statements = new TopologyCache<ReturnType<typeof statementOfGroups>>();

function statementOfGroups(map: ClusterMap) {
  const kinds = kindsOf(map);
  const atRisk = degradedGroups(map, kinds);
  return {
    profiles: kinds.map(durabilityOfKind),
    groupsAtRisk: atRisk.slice(0, GROUPS_SHOWN_MAX).map(({ group }) => groupAtRisk(map, group)),
    groupsAtRiskTotal: atRisk.length,
  };
}

export function stated(losses: SurvivedLosses): LossStatement {
  return { losses, survives: describeLosses(losses) };
}

/** Combines fault tolerance statements into one: the failures that all of them survive. */
export function weakestOf(parts: readonly LossStatement[]): LossStatement {
  return stated(weakestLosses(parts.map(({ losses }) => losses)));
}

export function profileDurability(
  map: ClusterMap,
  isIncluded: (pgId: number) => boolean = () => true,
): ProfileDurability[] {
  return kindsOf(map, isIncluded).map(durabilityOfKind);
}

type Kind = ReturnType<typeof kindsOf>[number];

/** Classifies the placement groups in use by erasure profile, then by the failures they survive. */
function kindsOf(map: ClusterMap, isIncluded: (pgId: number) => boolean = () => true) {
  const all = [...map.groups.values()].filter(
    (group) => isIncluded(group.pgId) && !isVacant(map, group),
  );
  const keyOf = (group: PlacementGroup): string =>
    [group.profile.k, group.profile.m, group.isReduced, isOfOneZoneClass(group)].join();
  return [...groupBy(all, keyOf).values()].map((groups) => ({
    groups,
    classes: survivalClasses(map, groups),
  }));
}

function durabilityOfKind({ groups, classes }: Kind): ProfileDurability {
  const first = required(groups[0], 'group');
  const most = new Map<string, number>();
  for (const { zone, slots } of classes.flatMap(({ zones }) => zones))
    most.set(zone, Math.max(most.get(zone) ?? 0, slots));
  return {
    profile: `${first.profile.k}+${first.profile.m}`,
    isReduced: first.isReduced,
    isOneZone: isOfOneZoneClass(first),
    groups: groups.length,
    slotsByZone: Object.fromEntries([...most].sort(([a], [b]) => (a < b ? -1 : 1))),
    ...stated(weakestLosses(classes.map(({ survival }) => survival.losses))),
  };
}

/**
 * True for a placement group of the ONEZONE_IA class. False for one that lies in a single zone only
 * until the cluster has more: its objects are still meant to survive the loss of a zone.
 */
export function isOfOneZoneClass(group: PlacementGroup | undefined): boolean {
  return group?.zone !== undefined && group.interim === undefined;
}

const RISK_RANK = { lost: 0, 'at-risk': 1, degraded: 2, none: 3 } as const;

/** The placement groups below normal protection, weakest first. */
function degradedGroups(map: ClusterMap, kinds: readonly Kind[]) {
  // `isReduced` groups take writes with less redundancy during an outage. Once sealed, they are not
  // listed for that: their blobs are reported separately, as waiting to be rewritten.
  const isBelow = ({ backfill, isReduced, state, slots }: PlacementGroup): boolean =>
    backfill !== null ||
    (isReduced && state === 'active') ||
    slots.some((diskId) => isDiskAtRisk(map, diskId));
  return kinds
    .flatMap(({ classes }) => classes)
    .flatMap(({ groups, survival }) =>
      groups.filter(isBelow).map((group) => ({ group, rank: RISK_RANK[survival.risk] })),
    )
    .sort((a, b) => a.rank - b.rank || a.group.pgId - b.group.pgId);
}

function groupAtRisk(map: ClusterMap, group: PlacementGroup) {
  const { zones, survival, reasons } = groupDurability(map, group);
  return {
    pgId: group.pgId,
    profile: `${group.profile.k}+${group.profile.m}`,
    risk: survival.risk,
    zones,
    fatalZones: survival.fatalZones,
    reasons: reasons.map(describeReason),
    ...stated(survival.losses),
  };
}

/** The blobs awaiting repair, most at risk first. Skips those of unknown placement groups. */
export function degradedBlobs(map: ClusterMap, { entries, objects }: RepairSample) {
  return entries
    .flatMap(({ blob, shardIndexes }) => {
      const group = map.groups.get(blob.pgId);
      if (group === undefined) return [];
      const { blobId, pgId, profile } = blob;
      const { survival, reasons } = groupDurability(map, { ...group, profile }, shardIndexes);
      return {
        blobId,
        /** The blob's bucket and key; null if it is unreferenced or was not looked up. */
        object: objects.get(blobId) ?? null,
        pgId,
        profile: `${profile.k}+${profile.m}`,
        risk: survival.risk,
        missingShards: shardIndexes,
        reasons: reasons.map(describeReason),
        ...stated(survival.losses),
      };
    })
    .sort((a, b) => RISK_RANK[a.risk] - RISK_RANK[b.risk]);
}

/**
 * Computes what each Raft group survives. A Raft group works while a majority of its voters is
 * alive. Each acknowledged entry is on the disks of a majority, so a minority of the voters may
 * also be lost permanently.
 */
export function metadataDurability(responses: MetadataResponses) {
  const { statuses } = responses;
  return raftGroupsOf(responses).map((name) => {
    const metadataNodes = votersOf(responses, name);
    const majority = Math.floor(metadataNodes.length / 2) + 1;
    const isLive = (nodeId: string): boolean =>
      statuses.some(
        (status) =>
          status.nodeId === nodeId &&
          status.groups.some(
            ({ group, failedEntry, integrity }) =>
              group === name && failedEntry === undefined && !integrity.isDamaged,
          ),
      );
    const live = metadataNodes.filter(({ nodeId }) => isLive(nodeId));
    const zones = [...new Set(metadataNodes.map(({ zone }) => zone))].sort();
    return {
      group: name,
      votersByZone: zones.map((zone) => ({
        zone,
        live: live.filter((node) => node.zone === zone).length,
        voters: metadataNodes.filter((node) => node.zone === zone).length,
      })),
      hasQuorum: live.length >= majority,
      ...stated(survivedLosses(live, majority)),
    };
  });
}
