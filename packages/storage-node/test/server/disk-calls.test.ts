import { systemClock } from '@azimuth/common';

import { joinDiskCalls } from '../../src/server/disk-calls';

it.each([
  ['all workers answer', () => Promise.resolve({ openUploads: 0 }), false],
  ['one does not', () => Promise.reject(new Error('no answer')), true],
])('says whether the count of uploads is whole when %s', async (_, call, isPartial) => {
  const answering = { has: () => false, call: () => Promise.resolve({ openUploads: 2 }) };
  const calls = joinDiskCalls(systemClock, [answering, { has: () => false, call }]);
  const answer = await calls.GetStatistics({}, new AbortController().signal);
  expect(answer).toMatchObject({ openUploads: 2, isPartial });
});
