/** The cluster view from which membership changes, replica moves and splits are planned. Pure. */
import { holdsGroup, isStaying } from '@azimuth/records';
import type { GroupMembership, MetadataNodeEntry, MetadataStatus } from '@azimuth/records';

/** A learner is proposed as a voter only if it lags by at most this many log entries. */
const BEHIND_MAX = 1_024;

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
  /** Nodes that are low on disk space. Leadership moves away from them where possible. */
  readonly short: ReadonlySet<string>;
  /** For each responding node, the bytes that it can store before it is low on disk space. */
  readonly spareBytes: ReadonlyMap<string, number>;
  /** Nodes that have been unresponsive for `nodeGraceMs`, so that their replicas are reassigned. */
  readonly gone: ReadonlySet<string>;
  /** The Raft groups whose leader responded. */
  readonly groups: readonly GroupView[];
  /** Total number of Raft groups, including `root`. */
  readonly groupCount: number;
  /** True when no leader has changed for a while, so that leaders may be evened out. */
  readonly isSteady: boolean;
}

/** Returns each Raft group's state as its leader reports it. Of two leaders, the newer wins. */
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

/** Returns a Raft group's target voters: its assigned nodes that are not leaving. */
export function hostsOf(nodes: readonly MetadataNodeEntry[], group: string): string[] {
  return nodes
    .filter((node) => isStaying(node) && holdsGroup(node, group))
    .map(({ nodeId }) => nodeId);
}

/** True if a Raft group's voters are exactly the nodes assigned to it, with no change pending. */
export function isAtRest(nodes: readonly MetadataNodeEntry[], view: GroupView): boolean {
  const { isSettled, voters, learners } = view.membership;
  const isComplete = isSettled && isSameSet(voters, hostsOf(nodes, view.group));
  return isComplete && (view.group === 'root' || learners.length === 0);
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
