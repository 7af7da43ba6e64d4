import { interleavings, runSchedule, singleFaults } from './crash/explore';
import type { Extent, Schedule } from './crash/explore';
import { RIVALRIES, STORIES } from './crash/stories';
import type { Story } from './crash/story';

/** Schedules sampled per story. The nightly `npm run suite explore -- --pairs` runs all. */
const SAMPLE_SIZE = 5;

async function runSample(
  story: Story,
  schedulesOf: (extent: Extent) => Iterable<Schedule>,
): Promise<void> {
  const schedules = [...schedulesOf(await runSchedule(story, { ending: 'power' }))];
  expect(schedules.length).toBeGreaterThanOrEqual(SAMPLE_SIZE);
  const stride = Math.ceil(schedules.length / SAMPLE_SIZE);
  for (const schedule of schedules.filter((_, at) => at % stride === stride >> 1))
    await runSchedule(story, schedule);
}

describe('a sample of the crash schedules keeps C1 to C4', () => {
  it.each(STORIES)('$name: a fault at a call, a crash at an operation of a disk', (story) =>
    runSample(story, singleFaults),
  );

  it.each(RIVALRIES)('$name: the one between two calls of the other', (story) =>
    runSample(story, interleavings),
  );
});
