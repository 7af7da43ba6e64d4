import type { GroupMembership } from '@azimuth/records';

import { chooseSuccessor } from '../src/membership/hand-over';

it.each([
  ['the voter with the longest log', {}, 'c'],
  ['one that has applied its log, before one that only has it', { lagging: ['c'] }, 'b'],
  ['never one that is unresponsive', { silent: ['c'] }, 'b'],
  ['one that may lead, before one in maintenance', { barred: ['c'] }, 'b'],
  ['one in maintenance, before none', { barred: ['c'], silent: ['b'] }, 'c'],
  ['never a learner, or the leader itself', { silent: ['b', 'c'] }, null],
])('a leader that stops chooses %s', (_, given: Partial<Record<string, string[]>>, best) => {
  const { silent = [], barred = [], lagging = [] } = given;
  const members = Object.entries({ a: 9, b: 7, c: 8, learner: 9 }).map(([nodeId, matchIndex]) => ({
    nodeId,
    matchIndex,
    applyLag: lagging.includes(nodeId) ? 5 : 0,
    isAlive: !silent.includes(nodeId),
  })) as GroupMembership['members'];
  const nodes = barred.map((nodeId) => ({ nodeId, mayLead: false }));
  expect(chooseSuccessor({ voters: ['a', 'b', 'c'], members }, nodes, 'a')).toBe(best);
});
