import { holdsGroup } from '@azimuth/records';
import type { FailedEntry, MetadataNodeEntry, MetadataStatus } from '@azimuth/records';

import { RESPONSE_TIMEOUT_MS } from './cluster-access';
import type { ClusterAccess } from './cluster-access';

/** A metadata node as the root group records it or, if no node responds, as configured. */
export type KnownMetadataNode = Pick<
  MetadataNodeEntry,
  'nodeId' | 'zone' | 'state' | 'mayLead' | 'groups'
>;

export interface MetadataResponses {
  readonly metadataNodes: readonly KnownMetadataNode[];
  readonly statuses: readonly MetadataStatus[];
}

/** Queries the status of all metadata nodes: the configured ones, and any others they know of. */
export async function queryMetadataNodes(
  { metadata, metadataPeers }: ClusterAccess,
  timeoutMs = RESPONSE_TIMEOUT_MS,
): Promise<MetadataResponses> {
  const first = await metadata.status({ timeoutMs });
  const known = (rootLeaderOf(first) ?? first[0])?.metadataNodes ?? [];
  metadata.follow(known);
  const isNew = ({ nodeId, state }: KnownMetadataNode): boolean =>
    state !== 'joining' && !metadataPeers.some((peer) => peer.nodeId === nodeId);
  const statuses = known.some(isNew) ? await metadata.status({ timeoutMs }) : first;
  if (known.length > 0) return { metadataNodes: known, statuses };
  const metadataNodes = metadataPeers.map(
    ({ nodeId, zone }) => ({ nodeId, zone, state: 'voter', mayLead: true }) as const,
  );
  return { metadataNodes, statuses };
}

/** The root leader's status. If several nodes claim to lead, the newest term wins. */
export function rootLeaderOf(statuses: readonly MetadataStatus[]): MetadataStatus | undefined {
  const leaders = statuses.filter(({ groups }) =>
    groups.some(({ group, role }) => group === 'root' && role === 'leader'),
  );
  const termOf = ({ groups }: MetadataStatus): number => groups[0]?.term ?? 0;
  return leaders.sort((a, b) => termOf(b) - termOf(a))[0];
}

/** The Raft groups that a node has or should have, `root` first and then by number. */
export function raftGroupsOf({ metadataNodes, statuses }: MetadataResponses): string[] {
  const rank = (name: string): number => (name === 'root' ? -1 : Number(name.split('-')[1]));
  const running = statuses.flatMap(({ groups }) => groups.map(({ group }) => group));
  const recorded = metadataNodes.flatMap(({ groups = [] }) => groups);
  return [...new Set([...running, ...recorded])].sort((a, b) => rank(a) - rank(b));
}

/**
 * A Raft group's current voters, preferably as its replicas report them. During a membership
 * change, the node records in the root group already show the future voters.
 */
export function votersOf(
  { metadataNodes, statuses }: MetadataResponses,
  name: string,
): KnownMetadataNode[] {
  const [newest] = statuses
    .flatMap(({ groups }) => groups.filter(({ group }) => group === name))
    .filter(({ membership }) => membership.voters.length > 0)
    .sort((a, b) => b.commitIndex - a.commitIndex);
  return metadataNodes.filter((node) =>
    node.groups === undefined || newest === undefined
      ? node.state !== 'joining' && holdsGroup(node, name)
      : newest.membership.voters.includes(node.nodeId),
  );
}

/** The Raft groups that a node claims to lead. */
export function groupsLedBy(
  nodeId: string,
  statuses: readonly MetadataStatus[],
): readonly string[] {
  return (statuses.find((status) => status.nodeId === nodeId)?.groups ?? [])
    .filter(({ role }) => role === 'leader')
    .map(({ group }) => group);
}

/** A log entry that some replicas of a Raft group cannot apply. */
export interface HaltedGroup extends FailedEntry {
  readonly group: string;
  readonly nodeIds: readonly string[];
  /** True if the leader cannot apply the log entry either, so the Raft group serves nothing. */
  readonly isLeaderHalted: boolean;
}

export function haltedGroups(statuses: readonly MetadataStatus[]): readonly HaltedGroup[] {
  const halted = new Map<string, HaltedGroup>();
  for (const { nodeId, groups } of statuses) {
    for (const { group, role, failedEntry } of groups) {
      if (failedEntry === undefined) continue;
      const id = `${group} ${failedEntry.index}`;
      const { nodeIds = [], isLeaderHalted = false } = halted.get(id) ?? {};
      halted.set(id, {
        ...failedEntry,
        group,
        nodeIds: [...nodeIds, nodeId],
        isLeaderHalted: isLeaderHalted || role === 'leader',
      });
    }
  }
  return [...halted.values()];
}
