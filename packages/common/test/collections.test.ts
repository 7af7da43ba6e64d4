import { countEach, groupBy, inBatches } from '../src/collections';

it('groups and counts in the order of the first occurrence', () => {
  expect([...groupBy(['b1', 'a1', 'b2'], (name) => name[0])]).toEqual([
    ['b', ['b1', 'b2']],
    ['a', ['a1']],
  ]);
  expect([...countEach('bab')].join(' ')).toBe('b,2 a,1');
});

it('inBatches keeps the order, and makes no empty list', () => {
  expect([...inBatches([1, 2, 3], 2)]).toEqual([[1, 2], [3]]);
  expect([...inBatches([], 2)]).toEqual([]);
});
