import type { GroupView } from '../src/membership/group-view';
import { describeSplits, planSplit } from '../src/splits/split-plan';
import type { SplitPlanInput } from '../src/splits/split-plan';

const NODE = { nodeId: 'm1', zone: 'a', host: 'h', port: 1, incarnation: 'i', mayLead: true };
const WANTED = { indexGroups: 1, wantedIndexGroups: 2 };

type Parent = Partial<NonNullable<GroupView['slots']>> & { readonly isAlive?: boolean };

function inputOf(
  { isAlive = true, ...slots }: Parent,
  change: Partial<SplitPlanInput>,
): SplitPlanInput {
  const members = [{ nodeId: 'm1', matchIndex: 5, applyLag: 0, isAlive }];
  const membership = {
    configurationIndex: 0,
    voters: ['m1'],
    learners: [],
    isSettled: true,
    members,
  };
  const root = { group: 'root', leader: 'm1', term: 1, commitIndex: 5, membership };
  const parent = {
    ...root,
    group: 'index-0',
    slots: { split: 0, isSweeping: false, versions: 10, sizeBytes: 0, ...slots },
  };
  const nodes = [{ ...NODE, state: 'voter' as const }];
  return {
    nodes,
    short: new Set(),
    unsound: [],
    groups: [parent, root],
    settings: { indexGroups: 1 },
    versionsMax: 10,
    ...change,
  };
}

it.each<[string, Parent, Partial<SplitPlanInput>, string | undefined]>([
  ['nothing happens to a group within its limit', {}, {}, undefined],
  ['a large group splits', { versions: 11 }, {}, 'split'],
  ['an operator can ask for more groups', {}, { settings: WANTED }, 'split'],
  [
    'a replica that is down holds a split up (P1)',
    { isAlive: false },
    { settings: WANTED },
    'wait',
  ],
  ['so does a volume without space', {}, { settings: WANTED, short: new Set(['m1']) }, 'wait'],
  [
    'so does corruption',
    {},
    { settings: WANTED, unsound: [{ nodeId: 'm1', group: 'index-0' }] },
    'wait',
  ],
  ['so does a sweep', { isSweeping: true }, { settings: WANTED }, 'wait'],
  ['a split is recorded in spite of all (P2)', { split: 2, isAlive: false }, {}, 'record'],
  [
    'a split that a recovery has lost is made again (P2)',
    {},
    { settings: { indexGroups: 2, foundedIndexGroups: 1 } },
    'split',
  ],
  ['initial groups have never split', {}, { settings: { indexGroups: 2 } }, undefined],
  ['there is a last split', { versions: 11 }, { settings: { indexGroups: 64 } }, undefined],
])('%s', (_rule, parent, change, kind) => {
  expect(planSplit(inputOf(parent, change))?.kind).toBe(kind);
});

it('P3: gives no keys to an empty group that has the name of the child', () => {
  const input = inputOf({}, { settings: WANTED });
  const groups = [...input.groups, { ...input.groups[0]!, group: 'index-1' }];
  expect(planSplit({ ...input, groups })?.kind).toBe('wait');
});

it('tells an operator what a split waits for, and that groups never merge', () => {
  expect(describeSplits(inputOf({ isAlive: false }, {}), 4)).toEqual([
    'the cluster has 1 index group of 4; next, index-0 gives half of its keys to index-1',
    'the split waits, because m1 is down or behind',
  ]);
  expect(() => describeSplits(inputOf({}, { settings: { indexGroups: 2 } }), 1)).toThrow(
    'INVALID_ARGUMENT',
  );
});
