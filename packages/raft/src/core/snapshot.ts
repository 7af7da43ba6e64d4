import { assert } from '@azimuth/common';

import type { InstallSnapshot, LogIndex, NodeId } from './message';
import type { RaftState } from './raft-state';
import { respondToAppend, sendAppend } from './replication';

/** Follower: a complete snapshot from the leader has arrived and is durable. */
export function handleInstallSnapshot(state: RaftState, request: InstallSnapshot): void {
  const { log } = state;
  const { lastIncludedIndex: index, lastIncludedTerm: term } = request;
  if (index <= log.commitIndex) {
    // Installing this old snapshot would undo commits (docs/raft-pitfalls.md, pitfall 24).
    respondToAppend(state, request.from, { success: true, matchIndex: log.commitIndex });
    return;
  }
  if (log.term(index) === term) {
    // The log has the snapshot's last entry, so keep it and what follows (paper, section 7).
    log.commitTo(index);
  } else {
    assert(request.configuration !== null, 'a snapshot without a configuration');
    log.restore(index, term, request.configuration);
  }
  state.agreedIndex = Math.max(state.agreedIndex, index);
  respondToAppend(state, request.from, { success: true, matchIndex: index });
}

/** Leader: the snapshot stream to `to` has ended. */
export function snapshotReported(state: RaftState, to: NodeId, isAccepted: boolean): void {
  const progress = state.progress.get(to);
  if (progress?.state !== 'snapshot') return;
  if (!isAccepted) progress.snapshotIndex = 0;
  progress.becomeProbe();
  // After a failure, wait for the next heartbeat response before trying again.
  if (isAccepted) sendAppend(state, to, progress);
  else progress.isRecentlyActive = false;
}

/** Returns the index of a snapshot to install before more entries are applied, or null. */
export function isSnapshotNeeded(state: RaftState): LogIndex | null {
  return state.lastApplied < state.log.snapshotIndex ? state.log.snapshotIndex : null;
}
