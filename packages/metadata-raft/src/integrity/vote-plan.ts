/**
 * Decides how up to date a candidate's log must be to get a restarted node's vote (`HistoryGuard`,
 * H3). Pure. See "A vote floor" in docs/decisions/0025-old-copies.md.
 */
import { ABSTAIN, isAtLeast, NO_FLOOR } from '@azimuth/raft';
import type { LogPosition } from '@azimuth/raft';
import type { Handshake, History } from '@azimuth/records';

import { floorOf, groupsToGuard, hasForgotten } from './history';
import type { GuardedGroup } from './history';

/** How long a starting node waits for the other voters before it votes without their response. */
export const VOTERS_WAIT_MS = 5_000;
/**
 * How long a starting node waits before voting in a two-voter Raft group. If it was restored to an
 * older state, the group may have a third voter that it has forgotten and has yet to hear of.
 */
const UNKNOWN_VOTER_WAIT_MS = 1_500;

/** What a starting node knows after one round of handshakes. */
export interface VoteEvidence {
  readonly own: Handshake;
  readonly peers: readonly Handshake[];
  /** The newest `root` log position known at startup from sources other than the replica itself. */
  readonly seen: History;
  /** True if, at startup, a peer remembered this node's `root` log as longer than it is. */
  readonly isRolledBack: boolean;
  /** Time since this node began to poll its peers at startup. */
  readonly waitedMs: number;
}

/** Which candidates a restarted node may vote for in one Raft group, in case it lost entries. */
export interface GroupVote {
  /** The newest entry that any peer has reported as committed. */
  readonly committed: LogPosition;
  /** The minimum last log position that a candidate needs for this node's vote. */
  readonly floor: LogPosition;
  /** True once this node's log has caught up after the restart, so that it may vote normally. */
  readonly isReached: boolean;
  /** Unreachable voters that must answer before this node, restored from an old copy, votes. */
  readonly blockedBy: readonly string[];
}

const UNDECIDED: GroupVote = {
  committed: NO_FLOOR,
  floor: ABSTAIN,
  isReached: false,
  blockedBy: [],
};

/**
 * Recomputes each Raft group's vote floor: the log position that a candidate needs for this node's
 * vote, in case this node has lost committed entries. Skips groups whose local log has reached it.
 */
export function planVotes(
  previous: ReadonlyMap<string, GroupVote>,
  evidence: VoteEvidence,
): Map<string, GroupVote> {
  const { own, peers } = evidence;
  const votes = new Map<string, GroupVote>();
  for (const [group, guarded] of groupsToGuard(own, peers)) {
    const before = previous.get(group) ?? UNDECIDED;
    if (before.isReached) continue;
    const last = own.logs.find((log) => log.group === group)?.last ?? NO_FLOOR;
    const { committed, floor: known } = floorOf(group, before.committed, peers);
    const { isInformed, blockedBy = [] } = assess(group, guarded, evidence);
    const floor = isInformed ? known : ABSTAIN;
    // Stop restricting this node's votes once its log reaches `floor`, which its peers reported.
    // Reaching their previous report suffices, because under load they are always slightly ahead.
    const isReached = isAtLeast(last, floor) || isAtLeast(last, before.floor);
    votes.set(group, { committed, floor, isReached, blockedBy });
  }
  return votes;
}

/**
 * Decides whether this node has heard from enough voters to vote safely. If logs were rolled back,
 * as by a volume restore, only an unreachable voter may still have some committed entries.
 */
function assess(
  group: string,
  { voters, newHosts }: GuardedGroup,
  { own, peers, seen, isRolledBack, waitedMs }: VoteEvidence,
): { readonly isInformed: boolean; readonly blockedBy?: readonly string[] } {
  const heard = [own, ...peers].map(({ nodeId }) => nodeId);
  const unresponsive = voters.filter((voter) => !heard.includes(voter));
  const reachedHosts = newHosts.filter((host) => heard.includes(host)).length;
  if (newHosts.length > 0 && reachedHosts <= newHosts.length / 2) return { isInformed: false };
  const logs = peers.flatMap((peer) => peer.logs);
  if (logs.some((log) => log.group === group && log.hasLeader)) return { isInformed: true };
  if (unresponsive.length === 0)
    return { isInformed: voters.length > 2 || waitedMs >= UNKNOWN_VOTER_WAIT_MS };
  if (waitedMs < VOTERS_WAIT_MS) return { isInformed: false };
  const ofVoters = peers.filter(({ nodeId }) => voters.includes(nodeId));
  if (isRolledBack || hasForgotten(own, seen, ofVoters))
    return { isInformed: false, blockedBy: unresponsive };
  return { isInformed: true };
}
