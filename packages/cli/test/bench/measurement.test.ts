import { VirtualClock } from '@azimuth/testkit';

import { Measurement } from '../../src/bench/measurement';

it('counts a failed request neither as work nor as latency, and shows an idle second', async () => {
  const clock = new VirtualClock();
  const measurement = new Measurement(clock);
  const taking = (ms: number) => () => clock.runUntil(clock.monotonicMs() + ms).then(() => 10);
  const failing = () => taking(2_000)().then(() => Promise.reject(new Error('refused')));
  for (const request of [taking(1), taking(1), taking(2), failing, taking(2)])
    await measurement.time('GET', request);
  await taking(1_000)();
  expect(measurement.result()).toMatchObject({
    operations: [
      { count: 4, bytes: 40, errors: 1, firstError: 'refused', latencyMs: { p50: 1, max: 2 } },
    ],
    perSecond: [3, 0, 1],
  });
});
