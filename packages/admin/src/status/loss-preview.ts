import { indexGroupsOf } from '@azimuth/cluster-client';
import { sumOf } from '@azimuth/common';
import { describeSurvival, survivalClasses } from '@azimuth/placement';
import type { ClusterMap, IntentScope, PlacementGroup } from '@azimuth/placement';

import { queryMetadataNodes, rootLeaderOf } from '../metadata-status';
import type { Call } from '../operation';
import { disksOfScope, resolveName } from '../topology/topology-change';
import { collectRepairs } from './collect-repairs';
import { countShardsOn } from './collect-status';
import { durabilityStatement, isOfOneZoneClass } from './durability-statement';
import type { DurabilityInputs } from './durability-statement';

interface FailureDomain {
  readonly scope: IntentScope;
  readonly name: string;
}

/** Previews losing a disk, node or zone. @throws StoreError NOT_FOUND, INVALID_ARGUMENT */
export async function previewLoss(call: Call, input: FailureDomain) {
  const map = call.view.map();
  const domain = { scope: input.scope, name: resolveName(map, input) };
  const [responses, repairs, empty] = await Promise.all([
    queryMetadataNodes(call),
    collectRepairs(call, indexGroupsOf(map)),
    emptyGroups(call, map, domain),
  ]);
  return afterLoss({ ...responses, map, repairs }, domain, empty);
}

/** Returns the ids of the ONEZONE_IA placement groups in `domain` that are known to be empty. */
async function emptyGroups({ storage }: Call, map: ClusterMap, domain: FailureDomain) {
  const lost = new Set(disksOfScope(map, domain).map(({ diskId }) => diskId));
  const groups = [...map.groups.values()].filter(
    (group) => isOfOneZoneClass(group) && group.slots.some((diskId) => lost.has(diskId)),
  );
  const held = await countShardsOn(storage, map, groups);
  const isEmpty = ({ pgId, slots }: PlacementGroup): boolean =>
    slots.every((diskId) => held.get(diskId)?.has(pgId) === false);
  return new Set(groups.filter(isEmpty).map(({ pgId }) => pgId));
}

/**
 * Computes durability after losing a disk, zone or node (with its server's metadata node). Pure.
 *
 * @param empty placement groups that have nothing to lose
 */
export function afterLoss(
  now: DurabilityInputs,
  domain: FailureDomain,
  empty: ReadonlySet<number>,
) {
  const lost = disksOfScope(now.map, domain);
  const disks = new Map(now.map.disks);
  for (const disk of lost) disks.set(disk.diskId, { ...disk, state: 'lost' });
  const map = { ...now.map, disks };
  const statuses = now.statuses.filter(({ nodeId, zone }) => {
    if (domain.scope === 'zone') return zone !== domain.name;
    return domain.scope === 'disk' || !isOnServer(nodeId, domain.name);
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
    ...domain,
    /** False if a Raft group would lose its quorum, so that reads and writes fail. */
    hasQuorum,
    losses,
    /** The further losses that multi-zone data would survive, in words. */
    survival: describeSurvival(losses),
    disks: lost.length,
    metadataNodes: now.statuses.length - statuses.length,
    usedBytes: sumOf(reported.filter(({ diskId }) => isLost(diskId)).map((disk) => disk.usedBytes)),
    groupsHit: hit.length,
    /** How many placement groups would become unreadable, including single-zone ones. */
    groupsUnreadable: sumOf(unreadable.map(({ groups }) => groups.length)),
  };
}

/** True if the metadata node runs on `server`: its id is that name plus a random suffix. */
export function isOnServer(metadataId: string, server: string): boolean {
  return metadataId.replace(/-[0-9a-f]+$/, '') === server;
}
