/**
 * Compares histories of `root`. Pure. Raft assumes that a node never forgets, and a restored copy
 * of a directory breaks that assumption. See docs/decisions/0025-old-copies.md.
 */
import { higherOf } from '@azimuth/raft';
import type { LogPosition } from '@azimuth/raft';
import { holdsGroup, recoveryEpochOf } from '@azimuth/records';
import type { Epoch, Greeting, History } from '@azimuth/records';

/** True when each history has committed entries that the other one lacks. */
export function isForked(a: History, b: History): boolean {
  const index = Math.min(a.index, b.index);
  const [ofA, ofB] = [a, b].map(({ epochs }) => epochs.findLast((epoch) => epoch.index <= index));
  return ofA !== undefined && ofB !== undefined && !isSame(ofA, ofB);
}

/** True when `history` has all entries of `part`, or a recovery has given up the others. */
export function includes(history: History, part: History): boolean {
  const recoveries = recoveryEpochOf(history) - recoveryEpochOf(part);
  if (recoveries !== 0) return recoveries > 0;
  return history.index >= part.index && !isForked(history, part);
}

/**
 * True when a recovery that `other` knows has given up the replica of `own`. A node that joins has
 * no entries until it has the term of its leader, and with it the epoch.
 */
export function isSuperseded(own: Greeting, other: Greeting): boolean {
  return own.recoveryEpoch < other.recoveryEpoch && lastIndexOf(own) > 0;
}

/**
 * True when the node that says `own` runs on an old copy, and cannot catch up with `other` through
 * Raft. Of two forked nodes, exactly one is stale. A larger term or index decides nothing, because
 * a copy gets those by running long enough.
 */
export function isStale(own: Greeting, other: Greeting): boolean {
  if (own.recoveryEpoch !== other.recoveryEpoch) return isSuperseded(own, other);
  if (!isForked(own.history, other.history)) {
    // The only voter has written every committed entry itself.
    return own.isAlone && other.history.index > lastIndexOf(own);
  }
  if (own.isAlone !== other.isAlone) return own.isAlone;
  // A copy has at most the entries that the original had, and it starts later.
  const ours = branchOf(own.history, other.history);
  const theirs = branchOf(other.history, own.history);
  return ours.index === theirs.index
    ? ours.startedMs > theirs.startedMs
    : ours.index < theirs.index;
}

/**
 * True when the node that says `own` has provably forgotten entries, and the nodes that answer may
 * lack them too. The entries may then exist only on a voter that is down.
 *
 * @param seen what the other directories of its server have recorded
 */
export function hasForgotten(own: Greeting, seen: History, answers: readonly Greeting[]): boolean {
  const isUnknown = [own, ...answers].every((node) => lastIndexOf(node) < seen.index);
  return isUnknown || wasFurther(own, answers);
}

/** True when another node remembers that the node which says `own` had more of `root`. */
export function wasFurther(own: Greeting, answers: readonly Greeting[]): boolean {
  const remembered = answers.flatMap(({ history }) => history.peers ?? []);
  return remembered.some(([nodeId, index]) => nodeId === own.nodeId && index > lastIndexOf(own));
}

/** Whom a starting node asks about one group. */
export interface GuardedGroup {
  readonly voters: readonly string[];
  /** The hosts to which the record has given the group instead. Empty when it is still ours. */
  readonly heirs: readonly string[];
}

/**
 * Returns the groups that the node which says `own` has, or should have. A copy from before a split
 * or a move lacks a group, although the node may have voted in it. Or it has a group that has moved
 * away, and two such copies could elect each other.
 */
export function groupsToGuard(
  own: Greeting,
  answers: readonly Greeting[],
): Map<string, GuardedGroup> {
  const { members } = answers.reduce((a, b) => (b.mapVersion > a.mapVersion ? b : a), own);
  const self = members.find(({ nodeId }) => nodeId === own.nodeId);
  const held = self?.groups ?? answers.flatMap(({ logs }) => logs.map(({ group }) => group));
  const guardOf = (group: string): GuardedGroup => {
    const { voters = [] } = own.logs.find((log) => log.group === group) ?? {};
    // Unlike `hostsOf`, with the nodes that leave: they vote until their groups have moved.
    const hosts = members.filter((node) => holdsGroup(node, group)).map(({ nodeId }) => nodeId);
    const isOurs =
      self === undefined ? members.every(({ groups }) => !groups) : holdsGroup(self, group);
    return {
      voters: voters.length > 0 ? voters : hosts,
      heirs: isOurs || group === 'root' ? [] : hosts,
    };
  };
  const groups = [...own.logs.map(({ group }) => group), ...held];
  return new Map(groups.map((group) => [group, guardOf(group)]));
}

/**
 * Returns the log that a leader of `group` must have, according to the nodes that answer now.
 *
 * @param committed the newest entry that any node has ever reported as committed
 */
export function floorOf(
  group: string,
  committed: LogPosition,
  answers: readonly Greeting[],
): { readonly committed: LogPosition; readonly floor: LogPosition } {
  const logs = answers.flatMap((answer) => answer.logs.filter((log) => log.group === group));
  const dropped = answers.map((answer) => new Map(answer.dropped).get(group) ?? committed);
  const known = [...logs.map((log) => log.committed), ...dropped].reduce(higherOf, committed);
  // A follower may not know that its last entries are committed. They count while it can lead.
  const ends = logs.filter(({ canLead }) => canLead).map(({ last }) => last);
  return { committed: known, floor: ends.reduce(higherOf, known) };
}

/** Where and when `history` leaves the epochs that it shares with `other`. */
function branchOf(history: History, other: History): Pick<Epoch, 'index' | 'startedMs'> {
  const shared = history.epochs.findLastIndex((a) => other.epochs.some((b) => isSame(a, b)));
  return history.epochs[shared + 1] ?? { index: Infinity, startedMs: 0 };
}

function lastIndexOf({ logs }: Greeting): number {
  return logs.find(({ group }) => group === 'root')?.last.index ?? 0;
}

function isSame(a: Epoch, b: Epoch): boolean {
  return a.term === b.term && a.index === b.index && (a.id === b.id || a.id === '' || b.id === '');
}
