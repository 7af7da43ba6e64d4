import type { Retention } from '@azimuth/records';

import { DAY_MS } from '../../src/bucket-rules/lifecycle/days';
import {
  changeRetention,
  coversRetention,
  HELD_UNTIL_MS,
  lockEndMs,
  mergeLocks,
} from '../../src/bucket-rules/object-lock';

const held = (count: number, day: number, mode: Retention['mode'] = 'COMPLIANCE'): Retention => ({
  mode,
  untilMs: 0,
  eventHold: { isOn: true, unit: 'Days', count, changedMs: day * DAY_MS },
});
const released = (retention: Retention, day: number) =>
  changeRetention(retention, undefined, true, day * DAY_MS)!;

it('O-24: lifecycle and the destruction of a key wait for the release and the period', () => {
  expect(lockEndMs({ retention: held(10, 1) })).toBe(HELD_UNTIL_MS);
  expect(lockEndMs({ retention: released(held(10, 1), 5) })).toBe(15 * DAY_MS);
});

it.each<[string, Retention, Retention, object]>([
  [
    'a release counts from its arrival',
    held(10, 1),
    released(held(10, 1), 5),
    { untilMs: 18 * DAY_MS, eventHold: { isOn: false } },
  ],
  [
    'a release does not end a later hold',
    held(10, 6),
    released(held(10, 1), 5),
    { eventHold: { isOn: true } },
  ],
  ['the longer period stays', held(20, 1), held(10, 2), { eventHold: { isOn: true, count: 20 } }],
  ['the stricter mode stays', held(1, 1), held(1, 2, 'GOVERNANCE'), { mode: 'COMPLIANCE' }],
  [
    'a date does not end a hold',
    held(1, 1),
    { mode: 'GOVERNANCE', untilMs: 99 * DAY_MS },
    { eventHold: { isOn: true } },
  ],
])('O-32, between regions on day 8: %s', (_, a, b, expected) => {
  const merge = (x: Retention, y: Retention) =>
    mergeLocks({ retention: x }, { retention: y }, 8 * DAY_MS).retention!;
  const merged = merge(a, b);
  expect(merged).toMatchObject(expected);
  expect([merge(merged, a), merge(merged, b)]).toEqual([merged, merged]);
  expect([a, b].every((each) => coversRetention(merged, each, 8 * DAY_MS))).toBe(true);
});

it('the audit sees a release that is too short, and a hold that has vanished', () => {
  const before = held(10, 1);
  expect(
    coversRetention({ ...released(before, 5), untilMs: 14 * DAY_MS }, before, 5 * DAY_MS),
  ).toBe(false);
  expect(coversRetention({ mode: 'COMPLIANCE', untilMs: 99 * DAY_MS }, before, 5 * DAY_MS)).toBe(
    false,
  );
});

it('O-32: an old copy of a hold does not begin its period again', () => {
  const local = { retention: released(held(10, 1), 5) };
  expect(mergeLocks(local, { retention: held(10, 1) }, 400 * DAY_MS)).toEqual(local);
});

it('O-32: an old copy of a COMPLIANCE hold does not make a later retention stricter', () => {
  const ended = released(held(10, 1), 5);
  const local = { retention: { ...ended, mode: 'GOVERNANCE', untilMs: 500 * DAY_MS } } as const;
  expect(mergeLocks(local, { retention: held(10, 1) }, 400 * DAY_MS)).toEqual(local);
});
