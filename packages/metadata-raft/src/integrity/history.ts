/**
 * Compares nodes' Raft logs of the `root` group, to detect a data directory restored from an old
 * copy: Raft is unsafe if a node forgets entries. Pure. See docs/decisions/0025-old-copies.md.
 */
import { higherOf } from '@azimuth/raft';
import type { LogPosition } from '@azimuth/raft';
import { holdsGroup, recoveryEpochOf } from '@azimuth/records';
import type { Epoch, Handshake, History } from '@azimuth/records';

/** True when each history has committed entries that the other one lacks. */
export function isForked(a: History, b: History): boolean {
  const index = Math.min(a.index, b.index);
  const [ofA, ofB] = [a, b].map(({ epochs }) => epochs.findLast((epoch) => epoch.index <= index));
  return ofA !== undefined && ofB !== undefined && !isSame(ofA, ofB);
}

/**
 * True if the Raft log `history` contains all entries of `part`. If a disaster recovery separates
 * them, true if `history` is the later one, since a recovery supersedes all earlier logs.
 */
export function includes(history: History, part: History): boolean {
  const recoveries = recoveryEpochOf(history) - recoveryEpochOf(part);
  if (recoveries !== 0) return recoveries > 0;
  return history.index >= part.index && !isForked(history, part);
}

/**
 * True if the local replica missed a disaster recovery that `other` knows of. False if its log is
 * empty: that is a joining node, which has yet to learn of past recoveries from its leader.
 */
export function isSuperseded(own: Handshake, other: Handshake): boolean {
  return own.recoveryEpoch < other.recoveryEpoch && lastIndexOf(own) > 0;
}

/**
 * True if the local node (`own`) was reverted to older data and cannot catch up with `other`
 * through Raft. If their logs have forked, this holds for exactly one of the two. A higher last
 * term or index does not decide which, as a reverted node keeps raising both.
 */
export function isStale(own: Handshake, other: Handshake): boolean {
  if (own.recoveryEpoch !== other.recoveryEpoch) return isSuperseded(own, other);
  if (!isForked(own.history, other.history)) {
    // As the sole voter, we wrote every committed entry. If a peer has more, we have lost some.
    return own.isAlone && other.history.index > lastIndexOf(own);
  }
  if (own.isAlone !== other.isAlone) return own.isAlone;
  // The logs have diverged, so compare the first term in each that the other lacks. A rolled-back
  // node began that term on a shortened log, and so at the lower index. At equal indexes, the node
  // whose term began later counts as stale.
  const ours = branchOf(own.history, other.history);
  const theirs = branchOf(other.history, own.history);
  return ours.index === theirs.index
    ? ours.startedMs > theirs.startedMs
    : ours.index < theirs.index;
}

/**
 * True if the local node (`own`) has provably lost entries of the `root` Raft log: a peer remembers
 * it with a longer log, or no responding node reaches `seen`, a position that this server once saw.
 * Those entries may then exist only on a voter that is down, so the node must wait for it.
 */
export function hasForgotten(
  own: Handshake,
  seen: History,
  responses: readonly Handshake[],
): boolean {
  const isUnknown = [own, ...responses].every((node) => lastIndexOf(node) < seen.index);
  return isUnknown || wasFurther(own, responses);
}

/** True if this node's root Raft log is shorter than a peer once saw it, so it lost entries. */
export function wasFurther(own: Handshake, responses: readonly Handshake[]): boolean {
  const remembered = responses.flatMap(({ history }) => history.peers ?? []);
  return remembered.some(([nodeId, index]) => nodeId === own.nodeId && index > lastIndexOf(own));
}

/** The peers in one Raft group that a starting node consults to detect that it lost log entries. */
export interface GuardedGroup {
  readonly voters: readonly string[];
  /** The nodes to which this Raft group was reassigned. Empty if this node still hosts it. */
  readonly newHosts: readonly string[];
}

/**
 * Returns the Raft groups in which a starting node must not vote until it has asked its peers
 * whether it lost log entries. Besides the groups that it hosts, these are:
 * - groups assigned to it whose log it lacks, since it may have voted there before losing the log;
 * - groups moved to other nodes, since their leftover replicas could elect a second leader.
 */
export function groupsToGuard(
  own: Handshake,
  responses: readonly Handshake[],
): Map<string, GuardedGroup> {
  const { members } = responses.reduce((a, b) => (b.mapVersion > a.mapVersion ? b : a), own);
  const self = members.find(({ nodeId }) => nodeId === own.nodeId);
  const held = self?.groups ?? responses.flatMap(({ logs }) => logs.map(({ group }) => group));
  const guardOf = (group: string): GuardedGroup => {
    const { voters = [] } = own.logs.find((log) => log.group === group) ?? {};
    // Include nodes that are being removed: they vote until others have taken their replicas.
    const hosts = members.filter((node) => holdsGroup(node, group)).map(({ nodeId }) => nodeId);
    const isOurs =
      self === undefined ? members.every(({ groups }) => !groups) : holdsGroup(self, group);
    return {
      voters: voters.length > 0 ? voters : hosts,
      newHosts: isOurs || group === 'root' ? [] : hosts,
    };
  };
  const groups = [...own.logs.map(({ group }) => group), ...held];
  return new Map(groups.map((group) => [group, guardOf(group)]));
}

/**
 * Returns `floor`, the log position that a leader of `group` must reach to have all committed
 * entries, as far as the responding nodes can tell.
 * @param committed the newest entry that any node has ever reported as committed
 */
export function floorOf(
  group: string,
  committed: LogPosition,
  responses: readonly Handshake[],
): { readonly committed: LogPosition; readonly floor: LogPosition } {
  const logs = responses.flatMap((response) => response.logs.filter((log) => log.group === group));
  const dropped = responses.map((response) => new Map(response.dropped).get(group) ?? committed);
  const known = [...logs.map((log) => log.committed), ...dropped].reduce(higherOf, committed);
  // A peer may not know yet that its last entries are committed, so `floor` must reach the end of
  // its log. Peers that cannot lead, such as learners and corrupt replicas, do not count.
  const ends = logs.filter(({ canLead }) => canLead).map(({ last }) => last);
  return { committed: known, floor: ends.reduce(higherOf, known) };
}

/** Returns where `history` diverges from `other`: the start of its first unshared Raft term. */
function branchOf(history: History, other: History): Pick<Epoch, 'index' | 'startedMs'> {
  const shared = history.epochs.findLastIndex((a) => other.epochs.some((b) => isSame(a, b)));
  return history.epochs[shared + 1] ?? { index: Infinity, startedMs: 0 };
}

function lastIndexOf({ logs }: Handshake): number {
  return logs.find(({ group }) => group === 'root')?.last.index ?? 0;
}

function isSame(a: Epoch, b: Epoch): boolean {
  return a.term === b.term && a.index === b.index && (a.id === b.id || a.id === '' || b.id === '');
}
