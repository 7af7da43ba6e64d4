import { createHash } from 'node:crypto';

import type { MetadataPeer } from '@azimuth/common';
import { isIndexHost } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

/** The cluster id in the certificate of a server that has no cluster yet. */
export const NO_CLUSTER = '0'.repeat(32);

/** The address, node id and cluster id that a server in the `join` setting has reported. */
export interface Handshake extends MetadataPeer {
  readonly clusterId: string;
}

export type FirstStep =
  | {
      readonly kind: 'bootstrap' | 'join';
      readonly clusterId: string;
      readonly peers: MetadataPeer[];
    }
  | { readonly kind: 'wait'; readonly waitsFor: string };

/**
 * Decides whether an empty server bootstraps, joins or waits. Pure. Null means no response.
 *
 * J1 Servers bootstrap a cluster only when all listed servers respond, and none has another
 *    cluster. So a server that lost its disk never bootstraps a second one.
 * J2 The cluster id is a hash of the initial members' ids. All compute the same one, so a late
 *    member can tell that the others have bootstrapped with it.
 */
export function firstStep(selfId: string, handshakes: readonly (Handshake | null)[]): FirstStep {
  const responders = [
    ...new Map(
      handshakes.flatMap((each) => (each === null ? [] : [[each.nodeId, each] as const])),
    ).values(),
  ];
  const ids = responders.map(({ nodeId }) => nodeId).sort();
  const bootstrapId = createHash('sha256').update(ids.join()).digest('hex').slice(0, 32);
  const members = responders.filter(({ clusterId }) => clusterId !== NO_CLUSTER);
  const clusterIds = [...new Set(members.map(({ clusterId }) => clusterId))];
  const isComplete = !handshakes.includes(null);
  if (isComplete && ids.includes(selfId) && clusterIds.every((id) => id === bootstrapId)) {
    return { kind: 'bootstrap', clusterId: bootstrapId, peers: responders.map(peerOf) };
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

/** The metadata nodes to contact. Omits those with only index groups, which never lead `root`. */
export function contactsOf(nodes: readonly MetadataNodeEntry[]): MetadataPeer[] {
  return nodes.filter((node) => !isIndexHost(node)).map(peerOf);
}
