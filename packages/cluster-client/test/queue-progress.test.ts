import { QueueProgress } from '../src/queue-progress';

it.each([
  ['an unresponsive disk fails at its deadline', 1_000, 5_000],
  ['a disk that completes other requests waits', 4_900, 7_900],
  ['a disk that serves only others fails in the end', 34_000, 35_000],
])('a request to %s', (_rule, completedMs, failsMs) => {
  const progress = new QueueProgress();
  progress.noteCompletion(completedMs);
  expect(progress.extend(5_000)).toBe(failsMs);
});
