/** Decides which nodes hold each index group. Pure. See docs/decisions/0039-hosts-of-groups.md. */
import { isDeepStrictEqual } from 'node:util';

import { groupBy, sumOf } from '@azimuth/common';
import { indexGroupNames } from '@azimuth/placement';
import { isChanging, isIndexHost, isStaying, VOTERS_WANTED } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

import { hostsOf, isAtRest, isCaughtUp } from './group-view';
import type { GroupView, MetadataPlanInput } from './group-view';

/** Free space needed per byte of a new replica, to allow for compactions and its next split. */
const FREE_SPACE_FACTOR = 2;
/** Ranks the nodes that could host a replica. Lower is better. */
const RANK = { votes: 0, catchesUp: 1, stillVotes: 2, hasSpace: 3, isStuck: 4, hasNoSpace: 5 };

/** A metadata node, with the index groups that the plan assigns to it. */
interface Host {
  readonly node: MetadataNodeEntry;
  readonly groups: Set<string>;
}

/**
 * Assigns the Raft groups of the object index to metadata nodes, and returns the changed nodes. By
 * default, each voter of the cluster-wide `root` Raft group hosts every index group. So this does
 * nothing until a node is added that hosts index groups without voting in `root`.
 *
 * A1 In each zone, a group has as many replicas as `root` has voters, to survive the same outages.
 * A2 A replica moves within its zone if its node is removed, or is silent for `nodeGraceMs`.
 * A3 Any other move must improve the balance of a zone's nodes, so moves eventually stop. A group
 *    or node is in one such move at a time, and only while none of the group's replicas lags.
 */
export function planHosts(input: MetadataPlanInput): MetadataNodeEntry[] {
  const { nodes } = input;
  if (nodes.every(({ groups }) => groups === undefined)) return [];
  const names = indexGroupNames(input.groupCount - 1);
  const hosts = nodes.map((node) => ({
    node,
    groups: new Set(isStaying(node) ? (node.groups ?? names) : []),
  }));
  const changed = (): MetadataNodeEntry[] =>
    hosts.flatMap(({ node, groups: held }) => {
      const groups = names.filter((name) => held.has(name));
      return isDeepStrictEqual(groups, node.groups) ? [] : [{ ...node, groups }];
    });
  const staying = hosts.filter(({ node }) => isStaying(node));
  const zones = [...groupBy(staying, ({ node }) => node.zone).values()];
  const votersOf = (some: readonly Host[]): number =>
    some.filter(({ node }) => !isIndexHost(node)).length;
  // Each index Raft group gets as many replicas in a zone as the root Raft group has voters there.
  // While the root group is short of voters, every zone gets at least one.
  const seatsMin = votersOf(staying) < VOTERS_WANTED ? 1 : 0;
  for (const zone of zones) {
    for (const name of names) fillSeats(input, name, zone, Math.max(seatsMin, votersOf(zone)));
  }
  const isCalm = input.groups.length === input.groupCount && !nodes.some(isChanging);
  if (isCalm && changed().length === 0) evenOut(input, zones);
  return changed();
}

/** Picks `seats` nodes of `zone` to host the index group `name`, preferring its current hosts. */
function fillSeats(input: MetadataPlanInput, name: string, zone: readonly Host[], seats: number) {
  const view = input.groups.find(({ group }) => group === name);
  const rankOf = ({ node, groups }: Host): number => {
    const isVoter = view?.membership.voters.includes(node.nodeId) === true;
    if (groups.has(name)) {
      const isStuck = view !== undefined && !isVoter && input.short.has(node.nodeId);
      if (input.gone.has(node.nodeId) || isStuck) return RANK.isStuck;
      return isVoter ? RANK.votes : RANK.catchesUp;
    }
    if (isVoter && input.spareBytes.has(node.nodeId)) return RANK.stillVotes;
    return view !== undefined && canTake(input, { node, groups }, view)
      ? RANK.hasSpace
      : RANK.hasNoSpace;
  };
  const ranked = zone.toSorted((a, b) => rankOf(a) - rankOf(b) || a.groups.size - b.groups.size);
  for (const { groups } of ranked.slice(0, seats)) groups.add(name);
  for (const { groups } of ranked.slice(seats)) groups.delete(name);
}

/** Rebalances replicas within each zone. No Raft group or node is in two moves at once (A3). */
function evenOut(input: MetadataPlanInput, zones: readonly (readonly Host[])[]): void {
  const views = input.groups.filter(({ group }) => group !== 'root');
  const busy = new Set(views.flatMap((view) => moversOf(input, view)));
  const movable = new Set(
    views.filter(
      (view) =>
        isAtRest(input.nodes, view) &&
        view.slots?.isSweeping !== true &&
        view.membership.voters.every((nodeId) => isCaughtUp(view, nodeId)),
    ),
  );
  for (const zone of zones) {
    const ranked = zone.toSorted((a, b) => a.groups.size - b.groups.size);
    const pairs = ranked.flatMap((to) => ranked.toReversed().map((from) => ({ from, to })));
    for (const { from, to } of pairs) {
      const ids = [from.node.nodeId, to.node.nodeId];
      if (from.groups.size - to.groups.size < 2 || ids.some((id) => busy.has(id))) continue;
      const view = [...movable].findLast(
        (each) =>
          from.groups.has(each.group) && !to.groups.has(each.group) && canTake(input, to, each),
      );
      if (view === undefined) continue;
      from.groups.delete(view.group);
      to.groups.add(view.group);
      movable.delete(view);
      for (const id of ids) busy.add(id);
    }
  }
}

/** Returns the nodes that are currently gaining or losing a replica of this Raft group. */
function moversOf({ nodes }: MetadataPlanInput, { group, membership }: GroupView): string[] {
  const wanted = hostsOf(nodes, group);
  return [...wanted, ...membership.voters].filter(
    (nodeId) => wanted.includes(nodeId) !== membership.voters.includes(nodeId),
  );
}

/** True if the node has free space for this replica, on top of those already moving to it. */
function canTake(input: MetadataPlanInput, { node, groups }: Host, view: GroupView): boolean {
  const arriving = input.groups.filter(
    (each) =>
      each === view || (groups.has(each.group) && !each.membership.voters.includes(node.nodeId)),
  );
  const neededBytes = FREE_SPACE_FACTOR * sumOf(arriving.map(({ slots }) => slots?.sizeBytes ?? 0));
  return node.incarnation !== null && (input.spareBytes.get(node.nodeId) ?? 0) > neededBytes;
}
