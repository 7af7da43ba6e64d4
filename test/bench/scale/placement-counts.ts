/** What `npm run bench scale` counts about placement. The tests count the same on fewer disks. */
import { countEach, seededRandom, sumOf } from '@azimuth/common';
import { isDiskWritable } from '@azimuth/placement';
import type { ClusterMap, DiskEntry, GroupKind, WriteGroupChoice } from '@azimuth/placement';

import { planPlacement } from '../../../packages/metadata-raft/src/control/control-plan';
import type { SimulatedCluster } from './simulated-cluster';

export const FACTS = { isSettled: true, nowMs: 0, nodeGraceMs: 900_000 };

/** The part of the live disks that take writes of each kind while zone `a` is out. */
export async function disksInOutage(cluster: SimulatedCluster): Promise<Record<GroupKind, number>> {
  await cluster.setZone('a', 'down');
  await cluster.round();
  const { map } = cluster;
  const live = [...map.disks.keys()].filter((diskId) => isDiskWritable(map, diskId));
  const shareOf = (kind: GroupKind): number => {
    const writes = Array.from({ length: 20 * live.length }, () => cluster.chooseGroup(kind));
    const written = new Set(writes.flatMap(({ slots }) => slots));
    return live.filter((diskId) => written.has(diskId)).length / live.length;
  };
  const shares = { erasure: shareOf('erasure'), replica: shareOf('replica') };
  await cluster.setZone('a', 'up');
  await cluster.settle();
  return shares;
}

/** Loses a disk, and counts the disks that rebuild its large bodies in the first round. */
export async function rebuildOfDisk(cluster: SimulatedCluster) {
  const [diskId] = cluster.map.disks.keys();
  await cluster.run('SetDiskState', { diskId, state: 'lost' });
  const [first = []] = await cluster.settle();
  const moves = first.filter(
    ({ group, from, bytes }) => from === diskId && group.profile.k > 1 && bytes > 0,
  );
  return {
    targets: new Set(moves.map(({ to }) => to)).size,
    sources: new Set(moves.flatMap(({ group }) => group.slots)).size - 1,
  };
}

/** Doubles the servers, and lets the cluster settle. */
export async function doubleServers(cluster: SimulatedCluster) {
  const before = cluster.diskBytes();
  await cluster.addServers(cluster.map.nodes.size);
  const rounds = await cluster.settle();
  const meanBytes = sumOf(before.values()) / cluster.map.disks.size;
  const leastBytes = sumOf([...before.values()].map((bytes) => Math.max(0, bytes - meanBytes)));
  const atOnce = rounds.flatMap((moves) => [
    ...countEach(moves.flatMap(({ from, to }) => [from, to])).values(),
  ]);
  return {
    spread: spreadOf(cluster),
    /** Bytes moved, as a multiple of the necessary minimum. */
    moved: sumOf(rounds.flat().map(({ bytes }) => bytes)) / leastBytes,
    movesOfOneDisk: atOnce.reduce((most, moves) => Math.max(most, moves), 0),
  };
}

/** By how much the fullest disk is fuller than the emptiest: 0.1 for 10 %. */
export function spreadOf(cluster: SimulatedCluster): number {
  const bytes = [...cluster.diskBytes().values()];
  return Math.max(...bytes) / Math.min(...bytes) - 1;
}

/** The map after the loss of its first disk. */
export function withLostDisk(map: ClusterMap): ClusterMap {
  const [disk] = map.disks.values() as unknown as [DiskEntry];
  return { ...map, disks: new Map(map.disks).set(disk.diskId, { ...disk, state: 'lost' }) };
}

export function workToPlan(map: ClusterMap): number {
  const counted = counting(map);
  planPlacement(counted.map, FACTS);
  return counted.reads();
}

/** The placement group request of a gateway that is partitioned from zone `a`. */
export function cutOffChoice(map: ClusterMap): WriteGroupChoice {
  const isSuspect = (diskId: string): boolean => map.disks.get(diskId)?.zone === 'a';
  return { kind: 'erasure', isSuspect, random: seededRandom(1) };
}

/** Wraps a cluster map to count field reads on nodes, disks and groups, as a measure of work. */
export function counting(map: ClusterMap) {
  let reads = 0;
  const get = (record: object, field: string | symbol): unknown => {
    reads += 1;
    return Reflect.get(record, field);
  };
  const counted = <Key, Entry extends object>(entries: ReadonlyMap<Key, Entry>) =>
    new Map([...entries].map(([key, entry]) => [key, new Proxy<Entry>(entry, { get })]));
  const { nodes, disks, groups } = map;
  return {
    map: { ...map, nodes: counted(nodes), disks: counted(disks), groups: counted(groups) },
    reads: () => reads,
  };
}
