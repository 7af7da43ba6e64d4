import { indexGroupsOf } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import { describeSurvival, survivalClasses } from '@azimuth/placement';
import type { ClusterMap, IntentScope, PlacementGroup } from '@azimuth/placement';

import { askMetadataNodes, rootLeaderOf } from '../metadata-answers';
import type { Call } from '../operation';
import { disksOfScope, resolveName } from '../topology/topology-change';
import { countShardsOn } from './collect-status';
import { durabilityStatement, isOfOneZoneClass } from './durability-statement';
import type { DurabilityAnswers } from './durability-statement';
import { collectRepairs } from './repair-answers';

interface Place {
  readonly scope: IntentScope;
  readonly name: string;
}

/** @throws StoreError NOT_FOUND, INVALID_ARGUMENT for a place that the cluster does not have */
export async function previewLoss(call: Call, input: Place) {
  const map = call.view.map();
  const place = { scope: input.scope, name: resolveName(map, input) };
  const [answers, repairs, empty] = await Promise.all([
    askMetadataNodes(call),
    collectRepairs(call, indexGroupsOf(map)),
    emptyGroups(call, map, place),
  ]);
  return afterLoss({ ...answers, map, repairs }, place, empty);
}

/** The groups of the class ONEZONE_IA in a place whose disks all say that they have no shard. */
async function emptyGroups({ storage }: Call, map: ClusterMap, place: Place) {
  const lost = new Set(disksOfScope(map, place).map(({ diskId }) => diskId));
  const groups = [...map.groups.values()].filter(
    (group) => isOfOneZoneClass(group) && group.slots.some((diskId) => lost.has(diskId)),
  );
  const held = await countShardsOn(storage, map, groups);
  const isEmpty = ({ pgId, slots }: PlacementGroup): boolean =>
    slots.every((diskId) => held.get(diskId)?.has(pgId) === false);
  return new Set(groups.filter(isEmpty).map(({ pgId }) => pgId));
}

/**
 * What is left without a place. A node takes along the metadata node of its server. Pure.
 *
 * @param empty placement groups that have nothing to lose
 */
export function afterLoss(now: DurabilityAnswers, place: Place, empty: ReadonlySet<number>) {
  const lost = disksOfScope(now.map, place);
  const disks = new Map(now.map.disks);
  for (const disk of lost) disks.set(disk.diskId, { ...disk, state: 'lost' });
  const map = { ...now.map, disks };
  const statuses = now.statuses.filter(({ nodeId, zone }) => {
    if (place.scope === 'zone') return zone !== place.name;
    return place.scope === 'disk' || !isOnServer(nodeId, place.name);
  });
  const after = durabilityStatement({ ...now, map, statuses });
  const hasQuorum = statuses.length > 0 && after.metadata.every((each) => each.hasQuorum);
  const losses = hasQuorum ? after.losses : [];
  const lostIds = new Set(lost.map(({ diskId }) => diskId));
  const isLost = (diskId: string): boolean => lostIds.has(diskId);
  const hit = [...map.groups.values()].filter(
    ({ pgId, slots, interim }) => interim !== 'emptied' && !empty.has(pgId) && slots.some(isLost),
  );
  const unreadable = survivalClasses(map, hit).filter(({ survival }) => survival.risk === 'lost');
  const reported = rootLeaderOf(now.statuses)?.storage.flatMap((node) => node.disks) ?? [];
  return {
    ...place,
    /** False when reads and writes would fail. */
    hasQuorum,
    losses,
    /** The predicate of a sentence about all data that is spread over the zones. */
    survival: describeSurvival(losses),
    disks: lost.length,
    metadataNodes: now.statuses.length - statuses.length,
    usedBytes: sumOf(reported.filter(({ diskId }) => isLost(diskId)).map((disk) => disk.usedBytes)),
    groupsHit: hit.length,
    /** These include the groups of the class ONEZONE_IA, which `survival` leaves out. */
    groupsUnreadable: sumOf(unreadable.map(({ groups }) => groups.length)),
  };
}

/** `azimuth server` names its metadata node like itself, with a random suffix. */
export function isOnServer(metadataId: string, server: string): boolean {
  return metadataId.replace(/-[0-9a-f]+$/, '') === server;
}
