import type { Clock } from '@azimuth/common';

import type { NodeId } from '../core/message';
import type { RaftNode } from '../core/raft-node';

/** Delay before the first campaign, so that all followers notice the leader's disconnect. */
const EARLY_ELECTION_MS = 10;
/** Stagger between the voters' campaigns, which avoids split votes. */
const STEP_MS = 50;
const ROUNDS = [1, 2, 4];
/** With more unapplied entries (about 250 ms of work), a node lets other voters campaign first. */
const APPLY_LAG_MAX = 2_000;

/**
 * Campaigns before the election timeout if there is no leader, each voter at a different time.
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
  // A node with many unapplied entries would be slow to serve as leader, so it campaigns last.
  const isLagging = node.committedEntriesCount > APPLY_LAG_MAX;
  const rank = isLagging ? voters.length : voters.filter((id) => id < node.id).length;
  // Retry at growing intervals: the vote may split, or peers may still trust the old leader.
  const { term } = node;
  for (const slowness of ROUNDS) {
    const turn = 2 * voters.length * (slowness - 1) + rank * slowness;
    clock.schedule(EARLY_ELECTION_MS + turn * STEP_MS, () => {
      // A newer term means that an election is under way. Disrupt it only in the last of `ROUNDS`.
      if (node.leader === null && (node.term === term || slowness === ROUNDS.at(-1))) campaign();
    });
  }
}
