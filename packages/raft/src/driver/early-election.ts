import type { Clock } from '@azimuth/common';

import type { NodeId } from '../core/message';
import type { RaftNode } from '../core/raft-node';

/** The time in which all followers notice that the connections of their leader have ended. */
const EARLY_ELECTION_MS = 10;
/** The voters campaign one after the other, so that they do not split the votes. */
const STEP_MS = 50;
const ROUNDS = [1, 2, 4];
/** A node applies this many entries in about a quarter of a second. */
const APPLY_LAG_MAX = 2_000;

/**
 * Calls `campaign` at the turns of this node while the group has no leader. They come long before
 * the election timeout.
 *
 * @param lost the leader that is gone, if any
 */
export function scheduleEarlyElection(
  node: RaftNode,
  lost: NodeId | null,
  clock: Clock,
  campaign: () => void,
): void {
  const voters = node.membership().configuration.voters.filter((id) => id !== lost);
  // A node that has much to apply would serve late, so it comes after all others.
  const isLagging = node.committedEntriesCount > APPLY_LAG_MAX;
  const rank = isLagging ? voters.length : voters.filter((id) => id < node.id).length;
  // Later and slower rounds follow a split vote, or a pre-vote that came too early.
  const { term } = node;
  for (const slowness of ROUNDS) {
    const turn = 2 * voters.length * (slowness - 1) + rank * slowness;
    clock.schedule(EARLY_ELECTION_MS + turn * STEP_MS, () => {
      // A vote waits for two disks. Only the last round may interrupt it.
      if (node.leader === null && (node.term === term || slowness === ROUNDS.at(-1))) campaign();
    });
  }
}
