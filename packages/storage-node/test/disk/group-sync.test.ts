import { setImmediate } from 'node:timers/promises';

import { GroupSync } from '../../src/disk/group-sync';

it('makes callers who arrive during a sync share the next one', async () => {
  const syncs: (() => void)[] = [];
  const group = new GroupSync(() => new Promise((resolve) => syncs.push(resolve)));
  const durable: string[] = [];
  const call = (name: string): void => void group.run().then(() => durable.push(name));

  call('first');
  await setImmediate();
  call('second');
  call('third');
  syncs[0]!();
  await setImmediate();
  expect(durable).toEqual(['first']);

  syncs[1]!();
  await setImmediate();
  expect(durable).toEqual(['first', 'second', 'third']);
  expect(syncs).toHaveLength(2);
});
