import { encodeConfiguration } from './configuration-entry';
import { becomeFollower } from './election';
import { enterJoint, isVoter, leaveJoint, membersOf, staticConfiguration } from './membership';
import type { MembershipTarget } from './membership';
import type { LogIndex, NodeId } from './message';
import type { Configuration } from './quorum';
import { isQuorum } from './quorum';
import type { RaftState } from './raft-state';
import {
  appendAsLeader,
  broadcastAppend,
  broadcastHeartbeat,
  followMembers,
  isAlive,
  sendHeartbeat,
  sendTimeoutNow,
} from './replication';

export type MembershipRefusal =
  | 'not-leader'
  | 'transferring'
  /** Another change is uncommitted, or this leader has committed no entry in its term yet. */
  | 'pending'
  | 'unchanged'
  /** A new voter was not a learner before, or its log is too far behind. */
  | 'not-caught-up'
  /** No majority of the new voters is alive, or no majority of the current ones. */
  | 'no-quorum'
  | 'invalid';

/** Most log entries by which a learner may trail the leader and still be promoted to voter. */
const BEHIND_MAX = 1_024;

/**
 * Leader: begins the membership change to `target` and returns the index of its log entry.
 *
 * M1 Every change of voters uses joint consensus, even a change of one node. Then majorities of the
 *    old and the new set can never decide differently (pitfall 14 in docs/raft-pitfalls.md).
 * M2 Only one change runs at a time. The first change of a term waits until an entry of that term
 *    is committed. So no uncommitted change of an earlier leader can reappear (Ongaro, 2015).
 * M3 A new voter must already have the log. Otherwise two nodes with empty logs could form a quorum
 *    (pitfall 17).
 */
export function beginChange(
  state: RaftState,
  target: MembershipTarget,
): LogIndex | MembershipRefusal {
  const refusal = refusalOf(state, target);
  if (refusal !== null) return refusal;
  const { configuration } = state;
  const isSameVoters = isEqualSet(configuration.voters, target.voters);
  return appendConfiguration(
    state,
    isSameVoters
      ? staticConfiguration(target.voters, target.learners)
      : enterJoint(configuration, target),
  );
}

function refusalOf(state: RaftState, target: MembershipTarget): MembershipRefusal | null {
  const { log, configuration } = state;
  if (state.role !== 'leader') return 'not-leader';
  if (state.leadTransferee !== null) return 'transferring';
  const isUnsettled = log.configurationIndex > log.commitIndex || configuration.outgoing !== null;
  if (isUnsettled || log.commitIndex < state.termStartIndex) return 'pending';
  if (!isWellFormed(configuration, target)) return 'invalid';
  const isSameVoters = isEqualSet(configuration.voters, target.voters);
  if (isSameVoters && isEqualSet(configuration.learners, target.learners)) return 'unchanged';
  if (isSameVoters) return null;
  if (target.voters.some((id) => !configuration.voters.has(id) && !isCaughtUp(state, id))) {
    return 'not-caught-up';
  }
  const isPresent = (id: NodeId): boolean => isAlive(state, id);
  return isQuorum(enterJoint(configuration, target), isPresent) ? null : 'no-quorum';
}

function isWellFormed(current: Configuration, { voters, learners }: MembershipTarget): boolean {
  const isDistinct = new Set([...voters, ...learners]).size === voters.length + learners.length;
  return voters.length > 0 && isDistinct && learners.every((id) => !current.voters.has(id));
}

function isCaughtUp(state: RaftState, id: NodeId): boolean {
  const progress = state.progress.get(id);
  return (
    state.configuration.learners.has(id) &&
    progress?.state === 'replicate' &&
    isAlive(state, id) &&
    progress.matchIndex + BEHIND_MAX >= state.log.lastIndex
  );
}

function isEqualSet(set: ReadonlySet<NodeId>, ids: readonly NodeId[]): boolean {
  return set.size === ids.length && ids.every((id) => set.has(id));
}

function appendConfiguration(state: RaftState, configuration: Configuration): LogIndex {
  const index = appendAsLeader(state, [encodeConfiguration(configuration)]);
  followMembers(state);
  const { leadTransferee } = state;
  if (leadTransferee !== null && !isVoter(configuration, leadTransferee)) {
    state.leadTransferee = null;
  }
  broadcastAppend(state);
  return index;
}

/**
 * On the leader, continues a membership change once its configuration entry is committed: leaves
 * the joint configuration, even one that an earlier leader began, or steps down if no longer a
 * voter. Call this whenever the commit index may have advanced.
 */
export function settleConfiguration(state: RaftState): void {
  if (state.role !== 'leader') return;
  const { log } = state;
  const index = log.configurationIndex;
  if (state.settledConfigurationIndex === index) return;
  if (index > log.commitIndex || log.commitIndex < state.termStartIndex) return;
  state.settledConfigurationIndex = index;
  // Send removed nodes a last heartbeat, so they learn that their removal committed (pitfall 16).
  const members = membersOf(state.configuration);
  for (const id of state.progress.keys()) {
    if (id !== state.id && !members.has(id)) sendHeartbeat(state, id);
  }
  followMembers(state);
  if (state.configuration.outgoing !== null) {
    appendConfiguration(state, leaveJoint(state.configuration));
  } else if (!isVoter(state.configuration, state.id)) {
    stepDown(state);
  }
}

/**
 * Steps down once this leader's removal is committed. It hands over to the voter with the longest
 * matching log. If there is none, the others hold an election (thesis, 4.2.2).
 */
function stepDown(state: RaftState): void {
  const successors = [...state.progress].filter(([id]) => isVoter(state.configuration, id));
  const successor = successors.sort(([, a], [, b]) => b.matchIndex - a.matchIndex)[0]?.[0];
  broadcastHeartbeat(state);
  if (successor !== undefined) sendTimeoutNow(state, successor);
  becomeFollower(state, state.currentTerm, null);
}
