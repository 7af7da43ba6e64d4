import type { HeartbeatResponse } from './message';
import { isVoter } from './membership';
import { isQuorum } from './quorum';
import type { RaftState } from './raft-state';
import { broadcastHeartbeat, isCounted, sendHeartbeat } from './replication';

export type ReadRefusal = 'not-leader' | 'overloaded';

/**
 * Starts a ReadIndex round (Raft thesis, 6.4) and returns its id. The read must see every entry
 * committed so far. A new leader's commit index may lag, but the no-op that starts its term follows
 * all those entries. So the read waits for both indexes (docs/raft-pitfalls.md, 2).
 */
export function startRead(state: RaftState): number | ReadRefusal {
  if (state.role !== 'leader') return 'not-leader';
  if (state.pendingReads.length >= state.config.pendingReadsMax) return 'overloaded';
  state.lastReadContext += 1;
  const context = state.lastReadContext;
  state.pendingReads.push({
    context,
    index: Math.max(state.log.commitIndex, state.termStartIndex),
    confirmedBy: new Set([state.id]),
  });
  confirmReads(state);
  if (state.pendingReads.length > 0) requestConfirmation(state);
  return context;
}

/**
 * Sends ReadIndex heartbeats. To save CPU, they go only to the members that confirmed the last
 * read, if those form a quorum. If one has failed, the next regular heartbeat finds a new quorum.
 */
function requestConfirmation(state: RaftState): void {
  const { configuration, id: self, readQuorum } = state;
  if (isQuorum(configuration, (id) => id === self || readQuorum.includes(id))) {
    for (const id of readQuorum) sendHeartbeat(state, id);
  } else {
    broadcastHeartbeat(state);
  }
}

/**
 * Counts a heartbeat response towards the reads that began before that heartbeat was sent. For
 * later reads it does not prove that we still lead (docs/raft-pitfalls.md, pitfall 4).
 */
export function confirmLeadership(state: RaftState, response: HeartbeatResponse): void {
  if (state.pendingReads.length === 0 || !isCounted(state, response.from)) return;
  for (const read of state.pendingReads) {
    if (read.context <= response.readContext) read.confirmedBy.add(response.from);
  }
  confirmReads(state);
}

function confirmReads(state: RaftState): void {
  let confirmed = 0;
  for (const [position, read] of state.pendingReads.entries()) {
    if (isQuorum(state.configuration, (id) => read.confirmedBy.has(id))) confirmed = position + 1;
  }
  for (const read of state.pendingReads.splice(0, confirmed)) {
    state.ready.readStates.push({ context: read.context, index: read.index });
    state.readQuorum = [...read.confirmedBy].filter(
      (id) => id !== state.id && isVoter(state.configuration, id),
    );
  }
}
