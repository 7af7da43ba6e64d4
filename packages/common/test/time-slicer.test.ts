import { systemClock } from '../src/adapters/system-clock';
import type { Clock } from '../src/clock';
import { TimeSlicer } from '../src/limits/time-slicer';

it('never holds the thread for more than a slice and a step, also with two jobs of an account', async () => {
  let [nowMs, heldMs, longestMs, restedMs] = [0, 0, 0, 0];
  const clock: Clock = {
    ...systemClock,
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    schedule: () => () => undefined,
    async sleep(delayMs) {
      await new Promise(setImmediate);
      [nowMs, heldMs, restedMs] = [nowMs + delayMs, 0, restedMs + delayMs];
    },
  };
  const job = () => new TimeSlicer(clock, 'account').collect(costly());
  function* costly(): Generator<number> {
    for (let item = 0; item < 50; item += 1) {
      [nowMs, heldMs] = [nowMs + 3, heldMs + 3];
      longestMs = Math.max(longestMs, heldMs);
      yield item;
    }
  }
  const results = await Promise.all([job(), job()]);
  expect(results.map(({ length }) => length)).toEqual([50, 50]);
  expect([longestMs, restedMs]).toEqual([6, 600]);
});
