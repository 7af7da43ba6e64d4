import type { GroupMembership, MetadataNodeEntry, MetadataStatus } from '@azimuth/records';

/** What the leader of a group reports about it. */
export interface GroupView {
  readonly group: string;
  readonly leader: string;
  readonly commitIndex: number;
  readonly membership: GroupMembership;
  readonly slots?: MetadataStatus['groups'][number]['slots'];
}

/** One step towards the state that the operator wants, with the reason for the log. */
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

export interface MetadataPlanInput {
  readonly nodes: readonly MetadataNodeEntry[];
  /** Nodes whose volume is short of room. Other nodes lead if they can. */
  readonly short: ReadonlySet<string>;
  /** The groups whose leader answered. */
  readonly groups: readonly GroupView[];
  /** The number of all groups. */
  readonly groupCount: number;
  /** True when no leader has changed for a while, so that leaders may be evened out. */
  readonly isSteady: boolean;
}

/**
 * A new voter may be this many entries behind. The leader of the group makes the final decision.
 */
const BEHIND_MAX = 1_024;

/**
 * Plans what the root leader should do now about members and leaders of the groups. Pure.
 *
 * P1 Each group takes one step at a time, starting from the configuration that its leader reports.
 *    New nodes become learners first. Then one joint change adds all new voters and removes all
 *    leaving ones. If the operator changes the plan halfway, each group can continue from its
 *    present configuration. A new node votes nowhere before it has caught up everywhere. Otherwise
 *    a small group would depend on it for the hours in which a large one is transferred.
 * P2 The record of a change is closed when every group has reported the final configuration.
 * P3 A leader moves at once when its node may not lead. Leaders are evened out only when no other
 *    change is needed, one at a time. A move must make the nodes more even, or the zones more even
 *    and the nodes no less even. The moves therefore end, and no leader moves back.
 */
export function planMetadata(input: MetadataPlanInput): MetadataStep[] {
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

/** The voters that every group should have in the end. */
function votersToBe(nodes: readonly MetadataNodeEntry[]): string[] {
  return nodes.filter(({ state }) => state !== 'leaving').map(({ nodeId }) => nodeId);
}

function nextMembers(input: MetadataPlanInput, view: GroupView): MetadataStep | null {
  const { nodes, groups, groupCount } = input;
  const { group, membership } = view;
  const { voters, learners, configurationIndex: expectedIndex, isSettled } = membership;
  const target = votersToBe(nodes);
  if (!isSettled || target.length === 0) return null;
  const step = { kind: 'members' as const, group, expectedIndex };
  if (isSameSet(voters, target)) {
    if (learners.length === 0) return null;
    return { ...step, voters, learners: [], reason: 'the new nodes no longer join' };
  }
  const newcomers = target.filter((nodeId) => !voters.includes(nodeId));
  // A node that has not reported its log yet may not be running.
  const isKnown = (nodeId: string): boolean =>
    nodes.some((node) => node.nodeId === nodeId && node.incarnation !== null);
  if (!newcomers.every(isKnown)) return null;
  if (!isSameSet(learners, newcomers)) {
    return { ...step, voters, learners: newcomers, reason: 'the new nodes need the log' };
  }
  const isReady = (nodeId: string): boolean =>
    groups.length === groupCount && groups.every((each) => isCaughtUp(each, nodeId));
  if (!newcomers.every(isReady)) return null;
  return { ...step, voters: target, learners: [], reason: 'all new voters have the log' };
}

function endOfChange({ nodes, groups, groupCount }: MetadataPlanInput): MetadataStep | null {
  const isChanging = nodes.some(({ state }) => state !== 'voter');
  const target = votersToBe(nodes);
  const isDone = groups.every(
    ({ membership: { isSettled, voters, learners } }) =>
      isSettled && isSameSet(voters, target) && learners.length === 0,
  );
  if (!isChanging || groups.length < groupCount || !isDone) return null;
  return {
    kind: 'nodes',
    put: nodes
      .filter(({ state }) => state === 'joining')
      .map((node) => ({ ...node, state: 'voter' as const })),
    remove: nodes.filter(({ state }) => state === 'leaving').map(({ nodeId }) => nodeId),
    reason: 'every group has its new voters',
  };
}

function moveAway(input: MetadataPlanInput, view: GroupView): MetadataStep | null {
  const leader = input.nodes.find(({ nodeId }) => nodeId === view.leader);
  if (leader === undefined) return null;
  const isShort = input.short.has(leader.nodeId);
  if (leader.mayLead && leader.state !== 'leaving' && !isShort) return null;
  const target = emptiest(input, view);
  if (target === null) return null;
  const why = isShort ? ': its volume has too little free space' : '';
  const reason = `${leader.nodeId} may not lead${why}`;
  return { kind: 'lead', group: view.group, target: target.nodeId, reason };
}

function evenOut(input: MetadataPlanInput): MetadataStep | null {
  // `root` has little work. Beside the only index group, it shares the messages of its heartbeats.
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
 * Of the voters that may lead and have the log, returns the one with the fewest leaders. Between
 * equal nodes, the zone with the fewest leaders decides.
 */
function emptiest(input: MetadataPlanInput, view: GroupView): MetadataNodeEntry | null {
  const fit = input.nodes.filter(
    ({ nodeId, mayLead, state }) =>
      mayLead &&
      !input.short.has(nodeId) &&
      state === 'voter' &&
      nodeId !== view.leader &&
      view.membership.voters.includes(nodeId) &&
      isCaughtUp(view, nodeId),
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

export function isCaughtUp({ membership, commitIndex }: GroupView, nodeId: string): boolean {
  return membership.members.some(
    (member) =>
      member.nodeId === nodeId &&
      member.isAlive &&
      member.matchIndex - member.applyLag + BEHIND_MAX >= commitIndex,
  );
}

function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
