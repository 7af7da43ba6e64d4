import type { MetadataPeer } from '@azimuth/common';
import {
  isIndexHost,
  isStaying,
  serverNameOf,
  VOTERS_WANTED,
  wantsIndexHost,
} from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

export type MembershipStep =
  | { readonly kind: 'run'; readonly isVoter: boolean }
  | { readonly kind: 'give-up'; readonly membership: 'none' | 'retired' }
  | {
      readonly kind: 'request';
      readonly add: MetadataPeer[];
      readonly remove: readonly string[];
      readonly hosts?: 'if-wanted';
    }
  | { readonly kind: 'stay' };

interface OwnReplica {
  readonly hasLog: boolean;
  /** True when the replica predates the cluster's latest disaster recovery, and so is obsolete. */
  readonly isSuperseded?: boolean;
  readonly mayJoin: boolean;
  /** True if this server lost its Raft membership only to spread the voters evenly over zones. */
  readonly wasDisplaced?: boolean;
}

/** Decides whether a server joins, leaves or stays among the cluster's metadata `nodes`. Pure. */
export function membershipStep(
  nodes: readonly MetadataNodeEntry[],
  self: MetadataPeer,
  { hasLog, isSuperseded = false, mayJoin, wasDisplaced }: OwnReplica,
  indexGroups = 1,
): MembershipStep {
  // A Raft replica from before a disaster recovery is stale. Drop it; the server may rejoin.
  if (isSuperseded) return { kind: 'give-up', membership: 'none' };
  const entry = nodes.find(({ nodeId }) => nodeId === self.nodeId);
  const former = formerOf(nodes, self);
  if (entry === undefined) {
    const isRetired = former === undefined && wasDisplaced !== true;
    if (hasLog) return { kind: 'give-up', membership: isRetired ? 'retired' : 'none' };
    return mayJoin || former !== undefined ? offer(nodes, self, indexGroups) : { kind: 'stay' };
  }
  // This node has run before but lost its log. Give up its id, or it could vote twice.
  if (!hasLog && entry.incarnation !== null) return { kind: 'give-up', membership: 'none' };
  // This server got its old Raft replica (`entry`) back while a replacement (`former`) was still
  // joining. Cancel that join.
  if (entry.state === 'leaving' && former?.state === 'joining') {
    return { kind: 'request', add: [], remove: [former.nodeId] };
  }
  return { kind: 'run', isVoter: entry.state !== 'joining' };
}

/** True while this node is handing its Raft vote to a node in a zone that has no voter yet. */
export function isDisplaced(members: readonly MetadataNodeEntry[], self: MetadataPeer): boolean {
  const nodes = members.filter((node) => !isIndexHost(node));
  return (
    nodes.some(({ nodeId, state }) => nodeId === self.nodeId && state === 'leaving') &&
    nodes.some(({ zone, state }) => state === 'joining' && countIn(nodes, zone) === 1) &&
    countIn(nodes, self.zone) > 1
  );
}

function offer(
  nodes: readonly MetadataNodeEntry[],
  self: MetadataPeer,
  indexGroups: number,
): MembershipStep {
  const wanted = wantedMember(nodes, self);
  if (wanted !== null) return { kind: 'request', add: [self], ...wanted };
  if (!wantsIndexHost(nodes, self.zone, indexGroups)) return { kind: 'stay' };
  return { kind: 'request', add: [self], remove: [], hosts: 'if-wanted' };
}

/**
 * Decides whether the cluster wants a metadata node on this server now. Pure. Returns the nodes
 * that it replaces, or null when it is not wanted. The goal is three voters in three zones.
 */
export function wantedMember(
  members: readonly MetadataNodeEntry[],
  self: MetadataPeer,
): { readonly remove: readonly string[] } | null {
  const former = formerOf(members, self);
  if (former !== undefined) return { remove: [former.nodeId] };
  const nodes = members.filter((node) => !isIndexHost(node));
  if (nodes.some(({ state }) => state !== 'voter')) return null;
  const neighbours = countIn(nodes, self.zone);
  if (nodes.length < VOTERS_WANTED) {
    return neighbours === 0 || neighbours === nodes.length ? { remove: [] } : null;
  }
  const crowded = nodes.findLast(({ zone }) => 2 * countIn(nodes, zone) >= nodes.length);
  return neighbours === 0 && crowded !== undefined ? { remove: [crowded.nodeId] } : null;
}

/** Finds a member that is this same server under another node id, and is not being removed. */
function formerOf(
  nodes: readonly MetadataNodeEntry[],
  self: MetadataPeer,
): MetadataNodeEntry | undefined {
  return nodes.find(
    (node) =>
      isStaying(node) &&
      node.nodeId !== self.nodeId &&
      serverNameOf(node.nodeId) === serverNameOf(self.nodeId),
  );
}

function countIn(nodes: readonly MetadataNodeEntry[], zone: string): number {
  return nodes.filter((node) => node.zone === zone).length;
}
