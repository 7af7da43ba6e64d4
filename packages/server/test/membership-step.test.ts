import { serverNameOf, surplusVoter } from '@azimuth/records';
import type { MetadataNodeEntry } from '@azimuth/records';

import { isDisplaced, membershipStep, wantedMember } from '../src/joining/membership-step';

/** Creates a member whose zone is its name's first letter. A `?` marks it as joining. */
function nodeOf(name: string, suffix = '000000'): MetadataNodeEntry {
  const state = name.endsWith('?') ? 'joining' : 'voter';
  const nodeId = `${name.replace('?', '')}-${suffix}`;
  return { nodeId, zone: name[0]!, host: name, port: 1, incarnation: null, state, mayLead: true };
}

it.each([
  ['a1', 'b1', []],
  ['a1 b1', 'c1', []],
  ['a1 a2', 'a3', []],
  ['a1 b1', 'a2', null],
  ['a1 b1?', 'c1', null],
  ['a1 b1 c1', 'd1', null],
  ['a1 a2 b1 b2 c1', 'd1', null],
  ['a1 a2 a3', 'b1', ['a3']],
  ['a1 a2 b1', 'c1', ['a2']],
  ['a1 a2 b1', 'b2', null],
  ['a1 b1 c1', 'b1', ['b1']],
  ['a1 b1?', 'b1', ['b1']],
])('beside the nodes %s, a new node on %s replaces %j', (members, self, replaced) => {
  const wanted = wantedMember(
    members.split(' ').map((name) => nodeOf(name)),
    nodeOf(self, 'ffffff'),
  );
  expect(wanted?.remove.map(serverNameOf) ?? null).toEqual(replaced);
});

it.each([
  ['a1 b1 c1 a2', 'a2'],
  ['a1 a2 a3 b1 c1', 'a3'],
  ['a1 a2 b1 b2 c1', undefined],
  ['a1 b1 c1 d1', undefined],
  ['a1 a2 b1', undefined],
  ['a1 a2 b1 c1 b2?', undefined],
])('among the voters %s, the one that resigns is %s', (members, surplus) => {
  expect(surplusVoter(members.split(' ').map((name) => nodeOf(name)))?.host).toBe(surplus);
});

describe('a server whose directory differs from the record of the cluster', () => {
  const self = nodeOf('a1', 'ffffff');
  const known = { ...self, incarnation: 'log' };
  it.each([
    ['runs a known replica', [known], true, { kind: 'run', isVoter: true }],
    [
      'gives up a replica that was replaced',
      [nodeOf('a1')],
      true,
      { kind: 'give-up', membership: 'none' },
    ],
    [
      'retires when another server has replaced it',
      [],
      true,
      { kind: 'give-up', membership: 'retired' },
    ],
    [
      'never gives a known id a second log',
      [known],
      false,
      { kind: 'give-up', membership: 'none' },
    ],
    [
      'cancels the replacement of a replica that has returned',
      [{ ...known, state: 'leaving' as const }, nodeOf('a1?')],
      true,
      { kind: 'request', add: [], remove: ['a1-000000'] },
    ],
  ])('%s', (_, own, hasLog, step) => {
    const nodes = [...own, nodeOf('b1'), nodeOf('c1')];
    expect(membershipStep(nodes, self, { hasLog, mayJoin: true })).toEqual(step);
  });
});

it.each([
  ['to a zone without a voter is not retired', ['a1', 'b1', 'c1?'], 'none'],
  ['to another server of its zone is retired', ['a1?', 'b1', 'c1'], 'retired'],
  ['to nobody is retired', ['a1', 'b1', 'c1'], 'retired'],
])('a voter that gives its seat %s', (_, names, membership) => {
  const [self, others] = [nodeOf('a2'), names.map((name) => nodeOf(name))];
  const wasDisplaced = isDisplaced([{ ...self, state: 'leaving' }, ...others], self);
  const step = membershipStep(others, self, { hasLog: true, mayJoin: true, wasDisplaced });
  expect(step).toEqual({ kind: 'give-up', membership });
});
