import { RequestLog } from '@azimuth/admin';
import { limitReached } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';
import { Registry } from 'prom-client';

import { countRejection } from '../../src/http/log-request';
import { createRequestMetrics } from '../../src/http/request-metrics';

it.each([
  ['bodyMemoryBytes', ['bodyMemoryBytes']],
  ['requestsInFlightMaxOfSender', ['requestsInFlightMax']],
  ['requestsPerSecond', []],
])('a rejection at %s counts for the admission limits %j', async (limit, expected) => {
  const requestLog = new RequestLog(new VirtualClock());
  const metrics = createRequestMetrics(new Registry());
  countRejection({ requestLog, metrics }, limitReached(limit, 1, 1));
  expect(requestLog.slotsFrom(0).flatMap(({ limitsReached }) => limitsReached)).toEqual(expected);
  const { values } = await metrics.rejections.get();
  expect(values.filter(({ value }) => value > 0).map(({ labels }) => labels.limit)).toEqual(
    expected,
  );
});
