import { makeSiblings, VirtualClock } from '@azimuth/testkit';

import { describeRejections } from '../src/gateways/admission-faults';
import { seriesOf } from '../src/gateways/gateway-operations';
import { shareRequestLog } from '../src/gateways/peer-queries';
import type { TraceCursor } from '../src/gateways/peer-queries';
import { RequestLog, SLOT_MS, SLOTS_KEPT } from '../src/gateways/request-log';
import type { ActivitySlot, TracedRequest } from '../src/gateways/request-log';

const ALL = { errors: false, slowerThanMs: 0 };
const REQUEST: TracedRequest = {
  timeMs: 0,
  requestId: 'r',
  operation: 'GetObject',
  bucket: 'photos',
  key: 'cats/1',
  principal: 'arn:aws:iam::1:user/bob',
  sourceIp: '::1',
  status: 200,
  errorCode: null,
  receivedBytes: 0,
  sentBytes: 0,
  durationMs: 5,
  spans: [],
};

it('traces only while somebody reads', async () => {
  const clock = new VirtualClock();
  const log = new RequestLog(clock);
  expect(log.isTraced).toBe(false);
  log.readTrace(null, ALL);
  expect(log.isTraced).toBe(true);
  await clock.runUntil(5_000);
  expect(log.isTraced).toBe(false);
});

it.each([
  [{ bucket: 'photos', prefix: 'cats/', operation: 'GetObject', principal: 'bob' }, 1],
  [{ slowerThanMs: 5 }, 1],
  [{ slowerThanMs: 6 }, 0],
  [{ bucket: 'photo' }, 0],
  [{ prefix: 'dogs/' }, 0],
  [{ operation: 'PutObject' }, 0],
  [{ principal: 'eve' }, 0],
  [{ errors: true }, 0],
])('the filter %j finds %i', (filter, count) => {
  const log = new RequestLog(new VirtualClock());
  log.trace(REQUEST);
  expect(log.readTrace(0, { ...ALL, ...filter }).requests).toHaveLength(count);
});

it('tells a slow reader how many requests it has missed', () => {
  const log = new RequestLog(new VirtualClock());
  for (let count = 0; count < 10_000; count += 1) log.trace(REQUEST);
  const { requests, skipped, next } = log.readTrace(0, ALL);
  expect([requests.length, skipped, next]).toEqual([500, 9_500, 10_000]);
  expect(log.readTrace(next, ALL)).toMatchObject({ requests: [], skipped: 0 });
});

it('adds up the gateways, and keeps an hour', async () => {
  const clock = new VirtualClock();
  const [fast, slow] = [new RequestLog(clock), new RequestLog(clock)];
  for (let count = 0; count < 90; count += 1) fast.count(404, 1, 0, 10);
  for (let count = 0; count < 10; count += 1) slow.count(503, 1_024, 0, 0);
  const slots = [...fast.slotsFrom(0), ...slow.slotsFrom(0)];
  const series = seriesOf(slots, slots[0]!.slot);
  const { requestsPerSecond, errorsPerSecond, sentBytesPerSecond, p50Ms, p99Ms } = series;
  const all = [requestsPerSecond, errorsPerSecond, sentBytesPerSecond, p50Ms, p99Ms];
  expect(all.map(([first]) => first)).toEqual([10, 1, 90, 1, 1_024]);
  expect(all.map(([, second]) => second)).toEqual([0, 0, 0, null, null]);
  await clock.runUntil(SLOTS_KEPT * SLOT_MS);
  fast.count(200, 1, 0, 0);
  expect(fast.slotsFrom(0)).toHaveLength(1);
});

it('responds for all workers of a gateway, each from its own cursor', async () => {
  const clock = new VirtualClock();
  const logs = [new RequestLog(clock), new RequestLog(clock)];
  const [ask] = makeSiblings(2).map((siblings, at) => shareRequestLog(logs[at]!, siblings));
  const trace = (from: TraceCursor) => ask!({ kind: 'trace', from, filter: ALL });
  logs[1]!.trace(REQUEST);
  expect(await trace([])).toEqual({ requests: [], skipped: 0, next: [0, 1] });
  for (const log of logs) {
    log.trace(REQUEST);
    log.count(200, 1, 0, 10);
  }
  expect(await trace([0, 1])).toEqual({ requests: [REQUEST, REQUEST], skipped: 0, next: [1, 2] });
  expect(await ask!({ kind: 'activity', fromSlot: 0 })).toMatchObject([
    { requests: 2, sentBytes: 20 },
  ]);
});

it('names the gateway, the limit and the remedy when any worker rejects clients', async () => {
  const clock = new VirtualClock();
  const logs = [new RequestLog(clock), new RequestLog(clock)];
  const [ask] = makeSiblings(2).map((siblings, at) => shareRequestLog(logs[at]!, siblings));
  logs[0]!.count(503, 1, 0, 0);
  logs[1]!.noteRejection('bodyMemoryBytes');
  const busy = (await ask!({ kind: 'activity', fromSlot: 0 })) as ActivitySlot[];
  const activity = Object.entries({ busy, calm: logs[0]!.slotsFrom(0), silent: null });
  expect(describeRejections(activity)).toEqual([
    expect.stringContaining('of busy rejects clients at bodyMemoryBytes; raise `bodyMemoryBytes`'),
  ]);
});
