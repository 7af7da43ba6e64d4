import type { Clock } from '@azimuth/common';
import type { GroupMembership, MetadataNodeEntry } from '@azimuth/records';

import type { AnyEndpoint } from '../group-endpoint';
import { membershipOf } from '../integrity/integrity-guard';

/** Timeout for transferring leadership at shutdown. After it, the peers hold an election. */
const HAND_OVER_MS_MAX = 500;
const POLL_MS = 5;

/**
 * Gives the leadership of all groups to other nodes, before this one stops. Resolves when it has
 * heard of the new leaders, because they may need its vote. Never rejects.
 */
export async function handOver(
  endpoints: readonly AnyEndpoint[],
  nodes: readonly MetadataNodeEntry[],
  { nodeId, clock }: { readonly nodeId: string; readonly clock: Clock },
): Promise<void> {
  const moving = endpoints.filter(({ group, isLeader }) => {
    const successor = isLeader
      ? chooseSuccessor(membershipOf(group.membership()), nodes, nodeId)
      : null;
    if (successor !== null) group.transferLeadership(successor).catch(() => undefined);
    return successor !== null;
  });
  const deadlineMs = clock.monotonicMs() + HAND_OVER_MS_MAX;
  const isMoving = ({ group }: AnyEndpoint): boolean => (group.leader() ?? nodeId) === nodeId;
  while (moving.some(isMoving) && clock.monotonicMs() < deadlineMs) await clock.sleep(POLL_MS);
}

/** Picks the next leader: the live voter that has applied most, if possible one allowed to lead. */
export function chooseSuccessor(
  { voters, members }: Pick<GroupMembership, 'voters' | 'members'>,
  nodes: readonly Pick<MetadataNodeEntry, 'nodeId' | 'mayLead'>[],
  leader: string,
): string | null {
  const barred = new Set(nodes.filter(({ mayLead }) => !mayLead).map(({ nodeId }) => nodeId));
  const [best] = members
    .filter(({ nodeId, isAlive }) => isAlive && nodeId !== leader && voters.includes(nodeId))
    .sort(
      (a, b) =>
        Number(barred.has(a.nodeId)) - Number(barred.has(b.nodeId)) ||
        b.matchIndex - b.applyLag - (a.matchIndex - a.applyLag),
    );
  return best?.nodeId ?? null;
}
