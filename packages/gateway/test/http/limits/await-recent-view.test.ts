import { systemClock } from '@azimuth/common';

import { awaitRecentView } from '../../../src/http/limits/await-recent-view';

it.each([
  ['not at all with a recent view', 0, Infinity, 0],
  ['not at all with CPU to spare', Infinity, 0, 0],
  ['until the view is confirmed', 7_000, Infinity, 7_000],
  ['until the load ends', Infinity, 500, 500],
  ['for a bounded time', Infinity, Infinity, 30_000],
])('a new request waits %s', async (_rule, staleUntilMs, busyUntilMs, waitMs) => {
  let nowMs = 0;
  const clock = { ...systemClock, sleep: (ms: number) => Promise.resolve(void (nowMs += ms)) };
  const view = { ageMs: () => (nowMs < staleUntilMs ? 6_000 : 0) };
  await awaitRecentView({ view, clock }, { isBusy: () => nowMs < busyUntilMs });
  expect(nowMs).toBe(waitMs);
});
