import { setImmediate as endOfRound } from 'node:timers/promises';

import { systemClock } from '@azimuth/common';

import { BATCH_REQUESTS_MAX, RequestBatches } from '../../src/http/request-batches';

/** Each request arrives in a callback of its own, and then has two steps. */
async function arrive(count: number): Promise<string[]> {
  const batches = new RequestBatches(systemClock);
  const steps: string[] = [];
  const serve = async (name: number): Promise<void> => {
    await batches.join();
    steps.push(`a${name}`);
    await Promise.resolve();
    steps.push(`b${name}`);
  };
  for (let name = 0; name < count; name += 1) {
    void serve(name);
    for (let microtask = 0; microtask < 5; microtask += 1) await Promise.resolve();
  }
  return steps;
}

it('the requests of one round take each step together, in their order', async () => {
  const steps = await arrive(3);
  expect(steps).toEqual([]);
  await endOfRound();
  expect(steps).toEqual(['a0', 'a1', 'a2', 'b0', 'b1', 'b2']);
});

it('a flood takes its permits as it arrives, so that the rest can be refused unread', async () => {
  const steps = await arrive(2 * BATCH_REQUESTS_MAX + 1);
  expect(steps).toHaveLength(2 * (2 * BATCH_REQUESTS_MAX));
  await endOfRound();
  expect(steps.at(-1)).toBe(`b${2 * BATCH_REQUESTS_MAX}`);
});
