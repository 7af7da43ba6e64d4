import type { AppendEntriesResponse, HeartbeatResponse } from './message';
import type { RaftState } from './raft-state';
import { appendAsLeader, broadcastAppend } from './replication';

/**
 * Leader: begins to readmit a follower that lost its disk and came back with the same id.
 *
 * The problem: before the loss, the follower may have voted in a later term that this group has not
 * seen. That candidate may need only one more vote. Until it cannot win any more, the follower must
 * not help a leader of an older term to commit or to confirm a read. The follower cannot recognize
 * such a leader, because it has lost its own term.
 *
 * The solution: the leader appends a marker entry. It does not count the follower until the marker
 * is committed by the others alone, who must be a majority of all voters. A candidate that needs
 * the old vote also needs a vote from that majority. A node that voted for the candidate earlier
 * could not have accepted the marker from this leader, whose term is older. A node that has the
 * marker refuses a candidate without it (Raft paper, 5.4.1). All entries that the follower
 * acknowledged before the loss come before the marker, and are committed with it.
 *
 * The leader then reports the readmission in its heartbeats. From then on the follower has a term,
 * and is repaired like a node that only lost its log. It votes again once it has all entries that
 * this leader had.
 *
 * `response.rejoinNonce` identifies one startup of the follower, so messages to or about an earlier
 * startup do not count.
 */
export function beginReadmission(
  state: RaftState,
  response: AppendEntriesResponse | HeartbeatResponse,
): void {
  const progress = state.progress.get(response.from);
  const { rejoinNonce } = response;
  if (progress === undefined || rejoinNonce === 0 || rejoinNonce === progress.rejoinNonce) return;
  progress.rejoinNonce = rejoinNonce;
  progress.readmitIndex = appendAsLeader(state, [new Uint8Array(0)]);
  broadcastAppend(state);
}
