import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import * as z from 'zod';

import { name } from '../field-schemas';
import type { Infer } from '../field-schemas';

export const METADATA_NODES_MAX = 32;
/** The target number of metadata voters: one in each of three zones. */
export const VOTERS_WANTED = 3;
/** The cluster adds metadata nodes automatically only up to this many. */
const WANTED_NODES_MAX = 24;

export type MetadataNodeAddress = Infer<typeof metadataAddress>;
export const metadataAddress = z.strictObject({
  nodeId: name,
  zone: name,
  host: name,
  port: z.number().int().min(1).max(65_535),
});

export type MetadataNodeEntry = Infer<typeof metadataNode>;
export const metadataNode = metadataAddress.extend({
  /** The random id that the node gave its Raft log on creation; null until it first reports it. */
  incarnation: name.nullable(),
  /**
   * A `joining` node becomes a Raft `voter` once it has caught up; the `leaving` node that it
   * replaces then stops voting. A `host` votes only in the object index Raft groups assigned to it,
   * not in the root group. A `draining` host hands those over, and is then removed.
   */
  state: z.enum(['voter', 'joining', 'leaving', 'host', 'draining']),
  /** The index groups assigned to the node. Absent means all. */
  groups: z.array(name).max(INDEX_GROUPS_MAX).optional(),
  /** False keeps leaders away from the node, for example before maintenance. */
  mayLead: z.boolean(),
});

/** The id of a server's metadata node is the server's name, a dash, and this many random bytes. */
export const METADATA_ID_SUFFIX_BYTES = 3;
const METADATA_ID_SUFFIX = new RegExp(`-[0-9a-f]{${2 * METADATA_ID_SUFFIX_BYTES}}$`);

/** Returns the name of the server that runs a metadata node: the id without its random suffix. */
export function serverNameOf(metadataId: string): string {
  return metadataId.replace(METADATA_ID_SUFFIX, '');
}

type NodeState = Pick<MetadataNodeEntry, 'state'>;

export function isIndexHost({ state }: NodeState): boolean {
  return state === 'host' || state === 'draining';
}

export function isStaying({ state }: NodeState): boolean {
  return state !== 'leaving' && state !== 'draining';
}

/** True while the node joins or leaves. */
export function isChanging({ state }: NodeState): boolean {
  return state !== 'voter' && state !== 'host';
}

/** True when the node is assigned to vote in the Raft group, even if it has not joined it yet. */
export function holdsGroup(
  node: Pick<MetadataNodeEntry, 'state' | 'groups'>,
  group: string,
): boolean {
  return group === 'root' ? !isIndexHost(node) : (node.groups?.includes(group) ?? true);
}

/** True if the zone should get another metadata node, to share the load of the object index. */
export function wantsIndexHost(
  nodes: readonly Pick<MetadataNodeEntry, 'state' | 'zone'>[],
  zone: string,
  indexGroups: number,
): boolean {
  const voters = nodes.filter(({ state }) => state === 'voter');
  const isSettled =
    voters.length >= VOTERS_WANTED && nodes.every((node) => isIndexHost(node) || !isChanging(node));
  const countIn = (some: typeof nodes): number => some.filter((node) => node.zone === zone).length;
  const perVoter = Math.min(indexGroups, Math.floor(WANTED_NODES_MAX / voters.length));
  return isSettled && countIn(nodes) < perVoter * countIn(voters);
}

/** The effects of a requested change to the metadata nodes, as text for the operator. */
export interface MetadataIntentResult {
  readonly lines: readonly string[];
}

/** The members of a Raft group, as one of its nodes sees them. */
export interface GroupMembership {
  readonly configurationIndex: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** True when the configuration is committed and not in the joint phase of a change. */
  readonly isSettled: boolean;
  /** Each member's replication progress and liveness. Only the leader fills this list. */
  readonly members: readonly {
    readonly nodeId: string;
    readonly matchIndex: number;
    readonly applyLag: number;
    readonly isAlive: boolean;
  }[];
}

/**
 * Returns a voter to remove because its zone has at least half of the votes, so losing that zone
 * would lose the quorum. Undefined with fewer than three voting zones, or while voters change.
 */
export function surplusVoter<Node extends Pick<MetadataNodeEntry, 'zone' | 'state'>>(
  nodes: readonly Node[],
): Node | undefined {
  const voters = nodes.filter((node) => !isIndexHost(node));
  const zones = voters.map(({ zone }) => zone);
  if (new Set(zones).size < VOTERS_WANTED || voters.some(({ state }) => state !== 'voter'))
    return undefined;
  return voters.findLast(
    ({ zone }) => 2 * zones.filter((each) => each === zone).length >= zones.length,
  );
}
