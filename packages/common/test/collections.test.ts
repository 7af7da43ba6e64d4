import { countEach, groupBy } from '../src/collections';

it('groups and counts in the order of the first occurrence', () => {
  expect([...groupBy(['b1', 'a1', 'b2'], (name) => name[0])]).toEqual([
    ['b', ['b1', 'b2']],
    ['a', ['a1']],
  ]);
  expect([...countEach('bab')].join(' ')).toBe('b,2 a,1');
});
