import { createHash } from 'node:crypto';

import type { MetadataPeer } from '@azimuth/common';
import { isIndexHost } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

/** The cluster id in the certificate of a server that has no cluster yet. */
export const NO_CLUSTER = '0'.repeat(32);

/** A server of the `join` list that has answered. */
export interface Greeting extends MetadataPeer {
  readonly clusterId: string;
}

export type FirstStep =
  | { readonly kind: 'found' | 'join'; readonly clusterId: string; readonly peers: MetadataPeer[] }
  | { readonly kind: 'wait'; readonly waitsFor: string };

/**
 * Decides how an empty server gets a cluster. Pure. A null greeting is a server without an answer.
 *
 * J1 Servers found a cluster together only when all of the list answer, and none of them has
 *    another cluster. So a server that lost its disk never founds a second one.
 * J2 The cluster id is a hash of the founders' ids. All founders compute the same one, and a late
 *    founder knows by it that the others have started with it.
 */
export function firstStep(selfId: string, greetings: readonly (Greeting | null)[]): FirstStep {
  const answered = [
    ...new Map(
      greetings.flatMap((each) => (each === null ? [] : [[each.nodeId, each] as const])),
    ).values(),
  ];
  const ids = answered.map(({ nodeId }) => nodeId).sort();
  const foundingId = createHash('sha256').update(ids.join()).digest('hex').slice(0, 32);
  const members = answered.filter(({ clusterId }) => clusterId !== NO_CLUSTER);
  const clusterIds = [...new Set(members.map(({ clusterId }) => clusterId))];
  const isComplete = !greetings.includes(null);
  if (isComplete && ids.includes(selfId) && clusterIds.every((id) => id === foundingId)) {
    return { kind: 'found', clusterId: foundingId, peers: answered.map(peerOf) };
  }
  const [clusterId, other] = clusterIds;
  if (other !== undefined) return { kind: 'wait', waitsFor: 'a --join list with only one cluster' };
  if (clusterId !== undefined) return { kind: 'join', clusterId, peers: members.map(peerOf) };
  return { kind: 'wait', waitsFor: 'the servers of --join' };
}

/** Keeps only the fields that say how to reach a metadata node. */
export function peerOf({ nodeId, zone, host, port }: MetadataPeer): MetadataPeer {
  return { nodeId, zone, host, port };
}

/**
 * The first contacts of a server. Index hosts are not among them, because they cannot lead `root`.
 */
export function contactsOf(nodes: readonly MetadataNodeEntry[]): MetadataPeer[] {
  return nodes.filter((node) => !isIndexHost(node)).map(peerOf);
}
