import { VirtualClock } from '@azimuth/testkit';

import { Throttle } from '../src/limits/throttle';

const { signal } = new AbortController();

describe('Throttle', () => {
  it('rests in proportion to the work', async () => {
    const clock = new VirtualClock();
    const throttle = new Throttle(clock, 2);
    let isDone = false;
    const run = throttle
      .run(() => clock.runUntil(100), signal)
      .then(() => {
        isDone = true;
      });
    await Promise.resolve();
    await clock.runUntil(299);
    expect(isDone).toBe(false);
    await clock.runUntil(300);
    await run;
    expect(isDone).toBe(true);
  });
});
