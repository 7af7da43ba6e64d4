import type { Clock } from '@azimuth/common';
import type { LogPosition } from '@azimuth/raft';

import { statusesOf } from '../integrity/lost-log';
import type { PeerSession } from '../integrity/lost-log';
import { viewsOf } from './group-view';
import type { GroupView } from './group-view';

const POLL_INTERVAL_MS = 500;

type LeaderView = Pick<GroupView, 'leader' | 'term' | 'membership'>;

/**
 * True if this node's log, ending at `tail`, can be dropped safely: other nodes that form a
 * majority of all voters hold each of its entries that may be committed. Entries beyond the
 * leader's log are not committed. False without a leader of `tail`'s term or a later one. Pure.
 */
export function isHeldByOthers(
  self: string,
  tail: LogPosition,
  leaders: readonly LeaderView[],
): boolean {
  const newest = leaders.toSorted((a, b) => b.term - a.term)[0];
  if (newest === undefined || newest.term < tail.term) return false;
  const { voters, members, isSettled } = newest.membership;
  if (!isSettled) return false;
  // Find out how much of this node's log the leader has. If our last entry (`tail`) is from the
  // leader's term, it has all of it, even if its `matchIndex` (synced entries only) is lower.
  const isOwn = newest.term === tail.term;
  const own = members.find(({ nodeId }) => nodeId === newest.leader);
  const end = isOwn ? tail.index : (own?.matchIndex ?? tail.index);
  const needed = Math.min(tail.index, end);
  const holders = members.filter(
    ({ nodeId, isAlive, matchIndex }) =>
      nodeId !== self && voters.includes(nodeId) && isAlive && matchIndex >= needed,
  );
  return holders.length > voters.length / 2;
}

/**
 * Polls until other nodes, forming a majority of `group`, have this node's Raft log up to `tail`.
 * Returns false after `timeoutMs`. The log must not grow in the meantime.
 */
export async function waitUntilHeldByOthers(
  {
    self,
    group,
    tail,
  }: { readonly self: string; readonly group: string; readonly tail: LogPosition },
  peers: readonly PeerSession[],
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const leaders = viewsOf(await statusesOf(peers)).filter((view) => view.group === group);
    if (isHeldByOthers(self, tail, leaders)) return true;
    if (clock.monotonicMs() >= deadlineMs) return false;
    await clock.sleep(POLL_INTERVAL_MS);
  }
}
