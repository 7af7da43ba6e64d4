import { StarvationMeter } from '../src/soak/starvation-meter';

const delays = (...ms: number[]) => new Map(ms.entries());

it.each([
  ['nothing while the servers only wait for I/O', 250, delays(100, 100), 0],
  ['the most starved process, not the sum', 250, delays(200, 150), 100],
  ['no more than has passed', 250, delays(900, 100), 250],
  ['nothing for a new process, or one that has exited', 250, delays(0, 100, 5_000), 0],
  ['all of a stall of the clients', 3_000, delays(100, 100), 3_000],
])('counts %s', (_, atMs, delaysMs, expectedMs) => {
  const meter = new StarvationMeter();
  meter.sample(0, delays(100, 100));
  expect(meter.sample(atMs, delaysMs)).toBe(expectedMs);
});
