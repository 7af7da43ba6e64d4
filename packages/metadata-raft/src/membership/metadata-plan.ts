import { holdsGroup, isChanging, isIndexHost, isStaying } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

import { hostsOf, isAtRest, isCaughtUp, isSameSet } from './group-view';
import type { GroupView, MetadataPlanInput } from './group-view';
import { planHosts } from './host-plan';

/** One planned change to a Raft group's members or leader, or to the list of metadata nodes. */
export type MetadataStep = { readonly reason: string } & (
  | {
      readonly kind: 'members';
      readonly group: string;
      readonly expectedIndex: number;
      readonly voters: readonly string[];
      readonly learners: readonly string[];
    }
  | { readonly kind: 'lead'; readonly group: string; readonly target: string }
  | {
      readonly kind: 'nodes';
      readonly put: readonly MetadataNodeEntry[];
      readonly remove: readonly string[];
    }
);

/**
 * Plans the root leader's next changes to the members and leaders of all Raft groups. Pure.
 *
 * P0 A group's target nodes are recorded in `root` before its membership changes.
 * P1 Each group takes one step at a time from the configuration that its leader reports, so the
 *    operator may change the plan halfway. New nodes become learners first. Then one joint change
 *    adds all new voters and removes all leaving ones. A node that joins `root` stays a learner in
 *    all its groups until it has caught up in each. Otherwise a small group's quorum would depend
 *    on a node that is busy for hours receiving a large group.
 * P2 Nodes stay marked as joining or leaving until every group reports its final configuration.
 * P3 An ineligible leader is replaced immediately. Leaders are rebalanced only when no other change
 *    is needed, one at a time. A transfer must improve the balance of nodes, or that of zones
 *    without harming that of nodes. So transfers converge, and no leader moves back.
 */
export function planMetadata(input: MetadataPlanInput): MetadataStep[] {
  const put = planHosts(input);
  if (put.length > 0)
    return [{ kind: 'nodes', put, remove: [], reason: 'index groups get their hosts' }];
  const changes = input.groups
    .map((group) => nextMembers(input, group))
    .filter((step) => step !== null);
  if (changes.length > 0) return changes;
  const end = endOfChange(input);
  if (end !== null) return [end];
  const away = input.groups.map((group) => moveAway(input, group)).filter((step) => step !== null);
  if (away.length > 0) return away;
  const even = input.isSteady ? evenOut(input) : null;
  return even === null ? [] : [even];
}

function nextMembers(input: MetadataPlanInput, view: GroupView): MetadataStep | null {
  const { group, membership } = view;
  const { voters, learners, configurationIndex: expectedIndex, isSettled } = membership;
  const target = hostsOf(input.nodes, group);
  if (!isSettled || target.length === 0) return null;
  const step = { kind: 'members' as const, group, expectedIndex };
  const outside = input.nodes.filter(({ nodeId }) => !voters.includes(nodeId));
  const newcomers = outside.filter(({ nodeId }) => target.includes(nodeId));
  // Nodes that only host the object index still need the root group's state, so become learners.
  const followers = group === 'root' ? outside.filter(isIndexHost) : [];
  // A node that has never registered may not be running, so it must not become a learner.
  const knownOf = (some: readonly MetadataNodeEntry[]): string[] =>
    some.filter(({ incarnation }) => incarnation !== null).map(({ nodeId }) => nodeId);
  const wanted = knownOf([...newcomers, ...followers]);
  if (!isSameSet(learners, wanted)) {
    return { ...step, voters, learners: wanted, reason: 'other nodes need the log' };
  }
  if (isSameSet(voters, target) || !newcomers.every((node) => isReady(input, node, view)))
    return null;
  const reason = 'all new voters have the log';
  return { ...step, voters: target, learners: knownOf(followers), reason };
}

function isReady(input: MetadataPlanInput, node: MetadataNodeEntry, view: GroupView): boolean {
  if (node.state !== 'joining') return isCaughtUp(view, node.nodeId);
  const held = input.groups.filter(({ group }) => holdsGroup(node, group));
  const isAllKnown = input.groups.length === input.groupCount;
  return isAllKnown && held.every((each) => isCaughtUp(each, node.nodeId));
}

function endOfChange({ nodes, groups, groupCount }: MetadataPlanInput): MetadataStep | null {
  const isDone = groups.length >= groupCount && groups.every((view) => isAtRest(nodes, view));
  if (!nodes.some(isChanging) || !isDone) return null;
  return {
    kind: 'nodes',
    put: nodes
      .filter(({ state }) => state === 'joining')
      .map((node) => ({ ...node, state: 'voter' as const })),
    remove: nodes.filter((node) => !isStaying(node)).map(({ nodeId }) => nodeId),
    reason: 'every group has its new voters',
  };
}

function moveAway(input: MetadataPlanInput, view: GroupView): MetadataStep | null {
  const leader = input.nodes.find(({ nodeId }) => nodeId === view.leader);
  if (leader === undefined) return null;
  const isShort = input.short.has(leader.nodeId);
  if (leader.mayLead && isStaying(leader) && holdsGroup(leader, view.group) && !isShort)
    return null;
  const target = emptiest(input, view);
  if (target === null) return null;
  const why = isShort ? ': its volume has too little free space' : '';
  const reason = `${leader.nodeId} may not lead${why}`;
  return { kind: 'lead', group: view.group, target: target.nodeId, reason };
}

function evenOut(input: MetadataPlanInput): MetadataStep | null {
  // With one index group, do not spread the leaders: one node leading both saves heartbeats.
  if (input.groups.filter(({ group }) => group !== 'root').length < 2) return null;
  if (input.groups.length < input.groupCount) return null;
  for (const view of input.groups) {
    const from = input.nodes.find(({ nodeId }) => nodeId === view.leader);
    const target = emptiest(input, view);
    if (from === undefined || target === null) continue;
    const ofNodes = leadersOn(input, from.nodeId) - leadersOn(input, target.nodeId);
    const ofZones = leadersIn(input, from.zone) - leadersIn(input, target.zone);
    if (ofNodes < 2 && !(ofZones >= 2 && ofNodes >= 1)) continue;
    const reason = `${from.nodeId} leads ${ofNodes} groups more than ${target.nodeId}`;
    return { kind: 'lead', group: view.group, target: target.nodeId, reason };
  }
  return null;
}

/**
 * Picks a Raft group's next leader: the eligible, caught-up voter that leads the fewest groups.
 * Ties go to the zone that leads the fewest.
 */
function emptiest(input: MetadataPlanInput, view: GroupView): MetadataNodeEntry | null {
  const fit = input.nodes.filter(
    (node) =>
      node.mayLead &&
      !input.short.has(node.nodeId) &&
      !isChanging(node) &&
      holdsGroup(node, view.group) &&
      node.nodeId !== view.leader &&
      view.membership.voters.includes(node.nodeId) &&
      isCaughtUp(view, node.nodeId),
  );
  const order = (a: MetadataNodeEntry, b: MetadataNodeEntry): number =>
    leadersOn(input, a.nodeId) - leadersOn(input, b.nodeId) ||
    leadersIn(input, a.zone) - leadersIn(input, b.zone);
  return fit.sort(order)[0] ?? null;
}

function leadersOn({ groups }: MetadataPlanInput, nodeId: string): number {
  return groups.filter(({ leader }) => leader === nodeId).length;
}

function leadersIn(input: MetadataPlanInput, zone: string): number {
  return input.nodes
    .filter((node) => node.zone === zone)
    .reduce((sum, { nodeId }) => sum + leadersOn(input, nodeId), 0);
}
