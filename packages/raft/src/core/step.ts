import { assert } from '@azimuth/common';

import {
  becomeFollower,
  campaign,
  handleVoteRequest,
  handleVoteResponse,
  hasLiveLeader,
} from './election';
import type { AppendEntries, Heartbeat, InstallSnapshot, Message, VoteRequest } from './message';
import { isVoteRequest } from './message';
import type { RaftState } from './raft-state';
import { confirmLeadership } from './read-index';
import { beginReadmission } from './readmission';
import { settleConfiguration } from './reconfigure';
import {
  handleAppendEntries,
  handleAppendResponse,
  handleHeartbeat,
  respondToAppend,
  sendAppend,
} from './replication';
import { handleInstallSnapshot } from './snapshot';

type FromLeader = AppendEntries | Heartbeat | InstallSnapshot;

/**
 * Passes one message to the node. This only changes state: it uses no clock, disk or socket. The
 * resulting work is queued in `state.ready`. The driver persists it, then sends messages, then
 * applies entries.
 */
export function step(state: RaftState, message: Message): void {
  assert(message.to === state.id, `message for ${message.to} reached ${state.id}`);

  // Thesis, section 4.2.3: while the leader is alive, only a node that lost contact with it asks
  // for a vote. A response would let that node depose a healthy leader.
  if (
    isVoteRequest(message) &&
    message.term > state.currentTerm &&
    !message.leadershipTransfer &&
    hasLiveLeader(state)
  ) {
    return;
  }

  // Paper, section 5.1: adopt a higher term, except from pre-votes, which only propose one.
  if (message.term > state.currentTerm && adoptsTerm(message)) {
    becomeFollower(state, message.term, null);
  }

  if (message.term < state.currentTerm) rejectStaleTerm(state, message);
  else if (isVoteRequest(message)) handleVoteRequest(state, message);
  else stepCurrentTerm(state, message);
}

/** False for pre-vote requests and grants: they name a future term that no node has entered. */
function adoptsTerm(message: Message): boolean {
  if (message.type === 'PreVote') return false;
  return !(message.type === 'PreVoteResponse' && message.voteGranted);
}

/**
 * Tells a leader or pre-candidate with an old term our newer one, so that it steps down. Otherwise
 * elections could deadlock: we ignore its old term, and it rejects our shorter log (pitfall 18).
 */
function rejectStaleTerm(state: RaftState, message: Message): void {
  if (isFromLeader(message)) respondToAppend(state, message.from, { success: false });
  else if (message.type === 'PreVote') {
    state.ready.messagesAfterSync.push({
      type: 'PreVoteResponse',
      from: state.id,
      to: message.from,
      term: state.currentTerm,
      voteGranted: false,
    });
  }
}

function isFromLeader(message: Message): message is FromLeader {
  return (
    message.type === 'AppendEntries' ||
    message.type === 'Heartbeat' ||
    message.type === 'InstallSnapshot'
  );
}

function stepCurrentTerm(state: RaftState, message: Exclude<Message, VoteRequest>): void {
  if (isFromLeader(message)) {
    stepFromLeader(state, message);
    return;
  }
  switch (message.type) {
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      handleVoteResponse(state, message);
      return;
    case 'AppendEntriesResponse':
      if (state.role !== 'leader') return;
      beginReadmission(state, message);
      handleAppendResponse(state, message);
      settleConfiguration(state);
      return;
    case 'HeartbeatResponse':
      if (state.role !== 'leader') return;
      beginReadmission(state, message);
      stepHeartbeatResponse(state, message);
      return;
    case 'TimeoutNow':
      // Thesis, section 3.10: the leader itself asks for the election, so skip the pre-vote.
      if (state.role === 'follower') campaign(state, 'transfer');
      return;
  }
}

function stepFromLeader(state: RaftState, message: FromLeader): void {
  assert(state.role !== 'leader', 'two leaders in one term');
  if (state.role !== 'follower') becomeFollower(state, message.term, message.from);
  assert(state.leaderId === null || state.leaderId === message.from, 'two leaders in one term');
  state.leaderId = message.from;
  state.electionElapsedTicks = 0;
  switch (message.type) {
    case 'AppendEntries':
      handleAppendEntries(state, message);
      return;
    case 'Heartbeat':
      handleHeartbeat(state, message);
      return;
    case 'InstallSnapshot':
      handleInstallSnapshot(state, message);
      return;
  }
}

function stepHeartbeatResponse(
  state: RaftState,
  message: Extract<Message, { type: 'HeartbeatResponse' }>,
): void {
  const progress = state.progress.get(message.from);
  if (progress === undefined) return;
  progress.heard();
  progress.shortage = message.shortage;
  progress.applyLag = message.applyLag;
  confirmLeadership(state, message);
  // An append may have been lost. A probe finds out which entries the follower has.
  if (progress.matchIndex < state.log.lastIndex) sendAppend(state, message.from, progress);
}
