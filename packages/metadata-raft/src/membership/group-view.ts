/** What the plans for members, hosts and splits know of the cluster. Pure. */
import { holdsGroup, isStaying } from '@azimuth/records';
import type { GroupMembership, MetadataNodeEntry, MetadataStatus } from '@azimuth/records';

/**
 * A new voter may be this many entries behind. The leader of the group makes the final decision.
 */
const BEHIND_MAX = 1_024;

/** What the leader of a group reports about it. */
export interface GroupView {
  readonly group: string;
  readonly leader: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly membership: GroupMembership;
  readonly slots?: MetadataStatus['groups'][number]['slots'];
}

export interface MetadataPlanInput {
  readonly nodes: readonly MetadataNodeEntry[];
  /** Nodes whose volume is short of room. Other nodes lead if they can. */
  readonly short: ReadonlySet<string>;
  /** For each node that answered, how much more its volume can take before it is short. */
  readonly spareBytes: ReadonlyMap<string, number>;
  /** Nodes that have not answered for the grace period. */
  readonly gone: ReadonlySet<string>;
  /** The groups whose leader answered. */
  readonly groups: readonly GroupView[];
  /** The number of all groups. */
  readonly groupCount: number;
  /** True when no leader has changed for a while, so that leaders may be evened out. */
  readonly isSteady: boolean;
}

/** Returns one view for each group, from the leader with the latest term. */
export function viewsOf(statuses: readonly MetadataStatus[]): GroupView[] {
  const views = new Map<string, GroupView>();
  for (const { nodeId, groups } of statuses) {
    for (const { group, role, term, commitIndex, membership, slots } of groups) {
      if (role !== 'leader') continue;
      if (term < (views.get(group)?.term ?? 0)) continue;
      views.set(group, { group, leader: nodeId, term, commitIndex, membership, slots });
    }
  }
  return [...views.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
}

/** The voters that a group should have in the end. */
export function hostsOf(nodes: readonly MetadataNodeEntry[], group: string): string[] {
  return nodes
    .filter((node) => isStaying(node) && holdsGroup(node, group))
    .map(({ nodeId }) => nodeId);
}

/** True when a group has the voters of the record, and no other is about to join them. */
export function isAtRest(nodes: readonly MetadataNodeEntry[], view: GroupView): boolean {
  const { isSettled, voters, learners } = view.membership;
  const isWhole = isSettled && isSameSet(voters, hostsOf(nodes, view.group));
  return isWhole && (view.group === 'root' || learners.length === 0);
}

export function isCaughtUp({ membership, commitIndex }: GroupView, nodeId: string): boolean {
  return membership.members.some(
    (member) =>
      member.nodeId === nodeId &&
      member.isAlive &&
      member.matchIndex - member.applyLag + BEHIND_MAX >= commitIndex,
  );
}

export function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
