import { setImmediate as nextRound } from 'node:timers/promises';

import { systemClock } from '@azimuth/common';

import { Turns } from '../../src/access/turns';

it('lets eight callers pass in each round of the event loop, in order', async () => {
  const turns = new Turns(systemClock);
  const passed: number[] = [];
  const callers = [...Array(28).keys()];
  for (const caller of callers) void turns.take().then(() => passed.push(caller));
  for (const count of [16, 24, 28]) {
    await nextRound();
    expect(passed).toEqual(callers.slice(0, count));
  }
  expect(turns.pass()).toBeUndefined();
});
