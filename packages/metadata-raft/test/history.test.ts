import { EPOCHS_MAX, TERMS_PER_RECOVERY } from '@azimuth/records';
import type { Epoch, Handshake, History } from '@azimuth/records';

import { epochsAfter } from '../../catalog/src/root-group/epochs';
import { NO_FLOOR } from '../../raft/src/core/vote-floor';
import {
  floorOf,
  groupsToGuard,
  hasForgotten,
  includes,
  isForked,
  isStale,
} from '../src/integrity/history';

/** `a1 b5 9`: epoch a from index 1, b from 5, up to 9. Later letters start later; `_` has no id. */
function historyOf(text: string): History {
  const words = text.split(' ');
  const epochs = words.slice(0, -1).map((word) => {
    const [id, index] = [word[0]!.replace('_', ''), Number(word.slice(1))];
    return { term: index, index, id, startedMs: word.charCodeAt(0) };
  });
  return { epochs, index: Number(words.at(-1)) };
}

function nodeOf(text: string, log: Partial<Handshake['logs'][number]> = {}): Handshake {
  const history = historyOf(text.replace('alone ', ''));
  const last = { term: 1, index: history.index };
  const logs = [
    { group: 'root', last, committed: last, canLead: true, hasLeader: false, voters: [], ...log },
  ];
  const rest = {
    host: 'h',
    port: 1,
    members: [],
    mapVersion: 0,
    recoveryEpoch: 0,
  };
  return { nodeId: text, history, isAlone: text.startsWith('alone'), logs, ...rest };
}

it.each([
  ['a1 b5 9', 'a1 4', 'includes'],
  ['a1 b5 9', 'b5 9', 'includes'],
  ['a1 b5 9', 'a1 _5 5', 'includes'],
  ['a1 b5 9', '0', 'includes'],
  ['a1 4', 'a1 b5 9', 'is behind'],
  ['a1 b5 9', 'a1 5', 'has forked from'],
  ['a1 b5 9', 'a1 c5 9', 'has forked from'],
  ['a1 b5 900', 'c7 8', 'has forked from'],
])('history %s and %s: the first %s the second', (first, second, relation) => {
  const [a, b] = [historyOf(first), historyOf(second)];
  expect(isForked(a, b)).toBe(isForked(b, a));
  const other = isForked(a, b) ? 'has forked from' : 'is behind';
  expect(includes(a, b) ? 'includes' : other).toBe(relation);
});

it.each([
  ['the only voter that lacks entries', 'alone a1 4', 'a1 b5 9'],
  ['the only voter, however long it ran', 'alone a1 b5 c50 d90 900', 'a1 e5 9'],
  ['the side that left the common epoch first', 'a1 b5 900', 'a1 9'],
  ['that side also when its clock is behind', 'a1 b5 900', 'a1 c7 9'],
  ['the side that started later from the same entry', 'a1 c5 900', 'a1 b5 9'],
])('stale is %s, and never the other one', (_, copy, original) => {
  expect(isStale(nodeOf(copy), nodeOf(original))).toBe(true);
  expect(isStale(nodeOf(original), nodeOf(copy))).toBe(false);
});

it.each(['a1 b5 900', 'a1 4', 'alone a1 c5 900'])(
  'H7: the replica %s from before a recovery is stale, and the only survivor is not',
  (text) => {
    const survivor = { ...nodeOf('alone a1 d5 9'), recoveryEpoch: 1 };
    expect([isStale(nodeOf(text), survivor), isStale(survivor, nodeOf(text))]).toEqual([
      true,
      false,
    ]);
  },
);

it('a node that joins after a recovery is not stale, before and while it catches up', () => {
  const survivor = { ...nodeOf('alone a1 d5 9'), recoveryEpoch: 1 };
  expect(isStale(nodeOf('0'), survivor)).toBe(false);
  expect(isStale({ ...nodeOf('a1 3'), recoveryEpoch: 1 }, survivor)).toBe(false);
});

it('a recovered history serves those who have seen the lost one, but not the other way', () => {
  const epoch = { term: TERMS_PER_RECOVERY, index: 5, id: 'r', startedMs: 0 };
  const [recovered, lost] = [{ epochs: [epoch], index: 9 }, historyOf('b700 900')];
  expect([includes(recovered, lost), includes(lost, recovered)]).toEqual([true, false]);
});

it('a voter that only lags is not stale, nor the only voter that still replays its log', () => {
  expect(isStale(nodeOf('a1 4'), nodeOf('a1 b5 9'))).toBe(false);
  const replaying = nodeOf('alone a1 4', { last: { term: 1, index: 9 } });
  expect(isStale(replaying, nodeOf('a1 9'))).toBe(false);
});

it('a node has forgotten what a peer remembers of it, or what only its disks have seen', () => {
  const [own, nothing] = [nodeOf('a1 4'), historyOf('0')];
  const peerWith = (index: number): Handshake => {
    const peer = nodeOf('a1 9');
    return { ...peer, history: { ...peer.history, peers: [[own.nodeId, index]] } };
  };
  expect(hasForgotten(own, nothing, [peerWith(4)])).toBe(false);
  expect(hasForgotten(own, nothing, [peerWith(5)])).toBe(true);
  expect(hasForgotten(own, historyOf('a1 9'), [peerWith(4)])).toBe(false);
  expect(hasForgotten(own, historyOf('a1 10'), [peerWith(4)])).toBe(true);
});

it('committed entries bind a vote permanently, and others while their holder can lead', () => {
  const committed = { term: 1, index: 7 };
  const heard = floorOf('root', NO_FLOOR, [nodeOf('a1 9', { committed }), nodeOf('a1 3')]);
  expect(heard).toEqual({ committed, floor: { term: 1, index: 9 } });
  expect(floorOf('root', heard.committed, []).floor).toEqual(committed);
  const damaged = nodeOf('a1 9', { committed, canLead: false });
  expect(floorOf('root', NO_FLOOR, [damaged]).floor).toEqual(committed);
});

it('an epoch begins with its term, takes its id from the first command, and is kept for long', () => {
  let epochs: readonly Epoch[] = epochsAfter([], { term: 2, index: 5 }, undefined, 10);
  epochs = epochsAfter(epochs, { term: 2, index: 6 }, { commandId: 'first' }, 20);
  expect(epochs).toEqual([{ term: 2, index: 5, id: 'first', startedMs: 20 }]);
  expect(epochsAfter(epochs, { term: 2, index: 7 }, { commandId: 'next' }, 30)).toBe(epochs);
  for (let term = 3; term < 400; term += 1) {
    epochs = epochsAfter(epochs, { term, index: 10 * term }, undefined, 0);
  }
  expect(epochs).toHaveLength(EPOCHS_MAX);
});

it('a node guards its votes in the groups that it has, and in those that the newest record gives it', () => {
  const entry = {
    zone: 'z',
    host: 'h',
    port: 1,
    incarnation: 'i',
    mayLead: true,
    state: 'host',
  } as const;
  const own = nodeOf('a1 4', { group: 'index-0', voters: ['a1 4', 'x'] });
  const members = [
    { ...entry, nodeId: own.nodeId, groups: ['index-2'] },
    { ...entry, nodeId: 'y', groups: ['index-0', 'index-1', 'index-2'] },
  ];
  const other = { ...nodeOf('a1 9', { group: 'index-1' }), members, mapVersion: 9 };
  expect(Object.fromEntries(groupsToGuard(own, [other]))).toEqual({
    'index-0': { voters: ['a1 4', 'x'], newHosts: ['y'] },
    'index-2': { voters: ['a1 4', 'y'], newHosts: [] },
  });
});

it('a node that lacks its group also asks a voter that leaves, which may have entries alone', () => {
  const entry = { zone: 'z', host: 'h', port: 1, incarnation: 'i', mayLead: true };
  const own = nodeOf('a1 4');
  const members = [
    { ...entry, nodeId: own.nodeId, state: 'voter' as const },
    { ...entry, nodeId: 'y', state: 'leaving' as const },
  ];
  const other = { ...nodeOf('a1 9', { group: 'index-1' }), members, mapVersion: 9 };
  expect(groupsToGuard(own, [other]).get('index-1')?.voters).toEqual([own.nodeId, 'y']);
});

it('a node that has given a group away still raises the floor of rolled-back replicas', () => {
  const [old, end] = [
    { term: 1, index: 4 },
    { term: 2, index: 40 },
  ];
  const former = { ...nodeOf('a1 9'), dropped: [['index-1', end] as const] };
  expect(floorOf('index-1', old, [former]).floor).toEqual(end);
});
