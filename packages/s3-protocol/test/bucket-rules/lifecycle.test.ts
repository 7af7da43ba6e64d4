import { dueAction, LifecyclePlanner, mayTransition, midnightAfter } from '@azimuth/s3-protocol';
import type { LifecycleRule } from '@azimuth/s3-protocol';

import { makeBucket, makeHead } from './make-bucket';

const DAY = 1_000;
const EXPIRES = { current: [{ days: 1 }] };
const COOLS = { current: [{ days: 1, storageClass: 'STANDARD_IA' }] };
const PRUNES = { noncurrent: [{ days: 1 }] };
const MARKER = { isDeleteMarker: true };

/** What is due on day 10 for each version of one key, newest first. */
function dueFor(rule: Partial<LifecycleRule>, heads: readonly object[], isKeyComplete = true) {
  const rules = [{ id: 'r', isEnabled: true, filter: {}, current: [], noncurrent: [], ...rule }];
  const versions = heads.map((more, at) => ({
    key: 'k',
    isLatest: at === 0,
    head: makeHead(more),
  }));
  const planner = new LifecyclePlanner(makeBucket({ lifecycle: { rules } }), DAY);
  return [...planner.plan({ versions, isKeyComplete }, 10 * DAY)]
    .map(({ actions }) => dueAction(actions, 10 * DAY)?.effect.kind ?? '-')
    .join(' ');
}

it.each<[string, Partial<LifecycleRule>, object[], string]>([
  ['L-15: an expiration hides the current version', EXPIRES, [{}, {}], 'add-marker -'],
  ['a disabled rule does nothing', { ...EXPIRES, isEnabled: false }, [{}], '-'],
  ['L-3: sizes are exclusive', { ...EXPIRES, filter: { largerThan: 1 << 20 } }, [{}], '-'],
  ['a tag must match', { ...EXPIRES, filter: { tags: { a: '1' } } }, [{ tags: { a: '2' } }], '-'],
  ['L-16: a marker that hides nothing goes', EXPIRES, [MARKER], 'delete'],
  ['a marker that hides a version stays', EXPIRES, [MARKER, {}], '- -'],
  [
    'L-7: days count from the successor',
    PRUNES,
    [{ lastModifiedMs: 9.5 * DAY }, {}, {}],
    '- - delete',
  ],
  [
    'L-8: newer versions are kept',
    { noncurrent: [{ days: 1, keeps: 1 }] },
    [{}, {}, {}],
    '- - delete',
  ],
  ['O-24: a legal hold delays', PRUNES, [{}, { legalHold: { here: 1 } }], '- -'],
  ['O-24: a retention delays', PRUNES, [{}, { retention: { untilMs: 11 * DAY } }], '- -'],
  ['L-11: a small object stays in its class', COOLS, [{ sizeBytes: 131_071 }], '-'],
  [
    'L-14: a transition wins over a marker',
    { current: [...EXPIRES.current, ...COOLS.current] },
    [{}],
    'transition',
  ],
  [
    'L-14: a deletion wins over a transition',
    { noncurrent: [...COOLS.current, { days: 2 }] },
    [{}, {}],
    '- delete',
  ],
])('%s', (_rule, rule, heads, due) => {
  expect(dueFor(rule, heads)).toBe(due);
});

it('a marker at the end of a page may still hide a version', () => {
  expect(dueFor(EXPIRES, [MARKER], false)).toBe('-');
});

it('L-6: days are rounded up to midnight', () => {
  expect([0, 1, DAY].map((timeMs) => midnightAfter(timeMs, 3, DAY))).toEqual([3_000, 4_000, 4_000]);
});

it.each([
  ['STANDARD', 'GLACIER', true],
  ['GLACIER', 'DEEP_ARCHIVE', true],
  ['GLACIER', 'STANDARD_IA', false],
  ['ONEZONE_IA', 'GLACIER_IR', false],
  ['DEEP_ARCHIVE', 'DEEP_ARCHIVE', false],
])('L-13: %s may become %s: %s', (storageClass, to, isAllowed) => {
  expect(mayTransition({ storageClass }, to)).toBe(isAllowed);
});

it('of a thousand rules, a version keeps only the earliest action of each kind', () => {
  const rules = Array.from({ length: 1_000 }, (_, at) => {
    const current = [{ days: 2_000 - at }, { days: 1 + at, storageClass: 'GLACIER' }];
    return { id: `${at}`, isEnabled: true, filter: {}, current, noncurrent: [] };
  });
  const versions = [{ key: 'k', isLatest: true, head: makeHead({}) }];
  const planner = new LifecyclePlanner(makeBucket({ lifecycle: { rules } }), DAY);
  const [planned] = planner.plan({ versions, isKeyComplete: true }, 0);
  expect(planned!.actions.map(({ rule, effect }) => `${effect.kind} by ${rule}`)).toEqual([
    'add-marker by 999',
    'transition by 0',
  ]);
});
