import { NO_HISTORY } from '@azimuth/cluster-client';
import { ABSTAIN } from '@azimuth/raft';
import type { Handshake } from '@azimuth/records';

import { planVotes } from '../src/integrity/vote-plan';
import type { GroupVote, VoteEvidence } from '../src/integrity/vote-plan';

/** A node whose log of `root` ends at `index`. */
function node(
  nodeId: string,
  index: number,
  log: Partial<Handshake['logs'][number]> = {},
): Handshake {
  const last = { term: 1, index };
  const roles = { canLead: true, hasLeader: false, voters: ['a', 'b', 'c'] };
  const logs = [{ group: 'root', last, committed: last, ...roles, ...log }];
  const rest = { host: 'h', port: 1, members: [], mapVersion: 0, recoveryEpoch: 0 };
  return { nodeId, history: { epochs: [], index }, isAlone: false, logs, ...rest };
}

function plan(evidence: Partial<VoteEvidence>, previous = new Map<string, GroupVote>()) {
  const usual = { own: node('a', 5), peers: [node('b', 5)], seen: NO_HISTORY };
  return planVotes(previous, { ...usual, isRolledBack: false, waitedMs: 0, ...evidence });
}

const FREE = { isReached: true, blockedBy: [] };
const WAITS = { floor: ABSTAIN, isReached: false, blockedBy: [] };
const BLOCKED = { ...WAITS, blockedBy: ['c'] };
const NEEDS_9 = { ...WAITS, floor: { term: 1, index: 9 } };
const ahead = [node('b', 5), node('c', 9)];
const oneOfTwo = node('a', 5, { voters: ['a', 'b'] });

it.each<[string, Partial<VoteEvidence>, Partial<GroupVote>]>([
  ['votes when all voters agree', { peers: [node('b', 5), node('c', 5)] }, FREE],
  ['votes only for the newest log', { peers: ahead }, NEEDS_9],
  ['waits for nobody under a leader', { peers: [node('b', 9, { hasLeader: true })] }, NEEDS_9],
  ['waits for an unreachable voter', { waitedMs: 4_999 }, WAITS],
  ['votes without it after 5 s', { waitedMs: 5_000 }, FREE],
  ['waits on when a peer proves a rollback', { waitedMs: 1e9, isRolledBack: true }, BLOCKED],
  ['waits on when a disk proves one', { waitedMs: 1e9, seen: { epochs: [], index: 6 } }, BLOCKED],
  ['votes after a rollback when all respond', { peers: ahead, isRolledBack: true }, NEEDS_9],
  ['waits for an unknown third voter', { own: oneOfTwo, waitedMs: 1_499 }, WAITS],
  ['votes when no third one calls', { own: oneOfTwo, waitedMs: 1_500 }, FREE],
])('H3: a restarted node %s', (_, evidence, vote) => {
  expect(plan(evidence).get('root')).toMatchObject(vote);
});

it('H3: the floor of the previous round suffices, and a reached floor is not raised again', () => {
  const later = { own: node('a', 9), peers: [node('b', 12), node('c', 12)] };
  const reached = plan(later, plan({ peers: ahead }));
  expect(reached.get('root')).toMatchObject(FREE);
  expect(plan(later, reached).size).toBe(0);
});
