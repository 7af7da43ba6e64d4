import { systemClock } from '@azimuth/common';

import { joinDiskCalls } from '../../src/server/disk-calls';

it.each([
  ['all workers respond', () => Promise.resolve({ openUploads: 0 }), false],
  ['one does not', () => Promise.reject(new Error('no response')), true],
])('says whether the count of uploads is complete when %s', async (_, call, isPartial) => {
  const responding = { has: () => false, call: () => Promise.resolve({ openUploads: 2 }) };
  const calls = joinDiskCalls(systemClock, [responding, { has: () => false, call }]);
  const response = await calls.GetStatistics({}, new AbortController().signal);
  expect(response).toMatchObject({ openUploads: 2, isPartial });
});
