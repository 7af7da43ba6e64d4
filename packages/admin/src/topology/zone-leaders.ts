import { hasCode } from '@azimuth/common';

import { IN_TIME } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';
import { groupsLedBy, queryMetadataNodes } from '../metadata-status';

const POLL_MS = 500;
const LEAVE_TIMEOUT_MS = 60_000;

export interface LeaderMove {
  readonly mayLead: boolean;
  /** Why the cluster rejected the leadership change, or null. */
  readonly refusal: string | null;
  /** Whether the zone has no Raft leaders left; null if the call did not wait for that. */
  readonly isFreeOfLeaders: boolean | null;
}

/** Moves Raft leaders out of a zone before maintenance, or allows them there again. */
export async function moveLeaders(
  cluster: ClusterAccess,
  zone: string,
  { mayLead, wait }: { readonly mayLead: boolean; readonly wait: boolean },
): Promise<LeaderMove> {
  const refusal = await setZoneMayLead(cluster, zone, mayLead);
  const isFreeOfLeaders = wait && !mayLead ? await waitForLeadersToLeave(cluster, zone) : null;
  return { mayLead, refusal, isFreeOfLeaders };
}

/**
 * Allows or forbids a zone's metadata nodes to lead Raft groups. Returns null, or why the cluster
 * refused: the zone has no metadata nodes, or is the only zone.
 */
export async function setZoneMayLead(
  { metadata }: ClusterAccess,
  zone: string,
  mayLead: boolean,
): Promise<string | null> {
  try {
    const intent = { kind: 'lead' as const, nodeId: null, zone, mayLead };
    await metadata.intend(intent, false, IN_TIME);
    return null;
  } catch (error) {
    if (hasCode(error, 'INVALID_ARGUMENT')) return error.reason;
    throw error;
  }
}

/** Waits until no node in the zone leads a Raft group. Returns false after a minute. */
async function waitForLeadersToLeave(cluster: ClusterAccess, zone: string): Promise<boolean> {
  const { clock } = cluster;
  const deadlineMs = clock.monotonicMs() + LEAVE_TIMEOUT_MS;
  for (;;) {
    const { metadataNodes, statuses } = await queryMetadataNodes(cluster);
    const isLeading = metadataNodes.some(
      (node) => node.zone === zone && groupsLedBy(node.nodeId, statuses).length > 0,
    );
    if (!isLeading && statuses.length > 0) return true;
    if (clock.monotonicMs() > deadlineMs) return false;
    await clock.sleep(POLL_MS);
  }
}
