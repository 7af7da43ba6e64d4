/**
 * A restarted node may have lost log entries, so its own log cannot tell which candidates are up to
 * date. This module computes the log position that a candidate needs for the node's vote. Pure. See
 * `HistoryGuard` (H3), and "A vote floor" in docs/decisions/0025-old-copies.md.
 */
import { ABSTAIN, isAtLeast, NO_FLOOR } from '@azimuth/raft';
import type { LogPosition } from '@azimuth/raft';
import type { Handshake, History } from '@azimuth/records';

import { floorOf, groupsToGuard, hasForgotten } from './history';
import type { GuardedGroup } from './history';

/** How long a starting node delays voting to wait for peers to report their log positions. */
export const VOTERS_WAIT_MS = 5_000;
/**
 * How long a starting node waits before voting in a two-voter Raft group. If its data was restored
 * from an old copy, it may have forgotten a third voter. The wait lets that voter make contact.
 */
const UNKNOWN_VOTER_WAIT_MS = 1_500;

/** What a starting node knows of its own and its peers' Raft logs, to decide how it may vote. */
export interface VoteEvidence {
  readonly own: Handshake;
  readonly peers: readonly Handshake[];
  /** How far the `root` log is known to have reached, by evidence kept outside that log. */
  readonly seen: History;
  /** True if, at startup, a peer remembered this node's `root` log as longer than it is. */
  readonly isRolledBack: boolean;
  /** Time since this node began to poll its peers at startup. */
  readonly waitedMs: number;
}

/** Limits a restarted node's votes in one Raft group, as its log may be an old, restored copy. */
export interface GroupVote {
  /** The newest entry that any peer has reported as committed. */
  readonly committed: LogPosition;
  /** The minimum last log position that a candidate needs for this node's vote. */
  readonly floor: LogPosition;
  /** True once this node's log has reached `floor`, so Raft's usual voting rule suffices. */
  readonly isReached: boolean;
  /** Unreachable voters that this rolled-back node awaits, with no timeout, before it votes. */
  readonly blockedBy: readonly string[];
}

const UNDECIDED: GroupVote = {
  committed: NO_FLOOR,
  floor: ABSTAIN,
  isReached: false,
  blockedBy: [],
};

/**
 * Recomputes each Raft group's vote floor. This node may have lost committed entries, so it votes
 * only for candidates whose log reaches that floor, a position reported by its peers. Skips groups
 * whose local log has already caught up with the floor.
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
    // A restarted node may have lost entries, so it votes freely only once its log has caught up
    // with `floor`, the position that its peers report. Their previous report (`before.floor`)
    // suffices, because under load the newest is always slightly ahead.
    const isReached = isAtLeast(last, floor) || isAtLeast(last, before.floor);
    votes.set(group, { committed, floor, isReached, blockedBy });
  }
  return votes;
}

/**
 * Decides whether this node has heard from enough voters to vote safely. After logs were rolled
 * back, as by a volume restore, an unreachable voter might hold the last copy of a committed entry.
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
