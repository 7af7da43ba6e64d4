import type { VersionLock } from '@azimuth/records';
import {
  changeHold,
  DAY_MS,
  defaultRetentionOf,
  isHeld,
  isLocked,
  mayChangeRetention,
  mergeLocks,
} from '@azimuth/s3-protocol';

import { makeBucket } from './make-bucket';

const NOW = 100;
const compliance = (untilMs: number): VersionLock => ({
  retention: { mode: 'COMPLIANCE', untilMs },
});
const governance = (untilMs: number): VersionLock => ({
  retention: { mode: 'GOVERNANCE', untilMs },
});

it.each<[VersionLock, boolean, boolean]>([
  [{}, false, false],
  [compliance(101), true, true],
  [compliance(100), false, false],
  [governance(101), true, false],
  [{ legalHold: { east: 1 } }, true, true],
  [{ legalHold: { east: 2 } }, false, false],
])('O-15, O-18: %j is locked: %s, and with the bypass: %s', (lock, plainly, withBypass) => {
  expect([isLocked(lock, NOW), isLocked(lock, NOW, true)]).toEqual([plainly, withBypass]);
});

it.each<[VersionLock, VersionLock, boolean, boolean]>([
  [compliance(200), compliance(201), true, true],
  [compliance(200), compliance(199), false, false],
  [compliance(200), governance(300), false, false],
  [compliance(200), {}, false, false],
  [compliance(100), {}, true, true],
  [governance(200), governance(199), false, true],
  [governance(200), compliance(300), false, true],
])('O-11 to O-13: %j may become %j: %s, and with the bypass: %s', (old, wanted, ...expected) => {
  expect([false, true].map((bypass) => mayChangeRetention(old, wanted, NOW, bypass))).toEqual(
    expected,
  );
});

it.each<[VersionLock, VersionLock, VersionLock]>([
  [compliance(200), governance(300), compliance(300)],
  [compliance(50), governance(300), governance(300)],
  [governance(200), {}, governance(200)],
])('O-25: %j and %j merge to %j, in either order', (one, other, merged) => {
  expect([mergeLocks(one, other, NOW), mergeLocks(other, one, NOW)]).toEqual([merged, merged]);
});

it('O-25: a release ends the holds that it has seen, and no other', () => {
  const placed = { legalHold: changeHold({}, 'east', true) };
  const released = { legalHold: changeHold(placed, 'west', false) };
  const placedAgain = { legalHold: changeHold(placed, 'east', true) };

  expect(isHeld(mergeLocks(placed, released, NOW))).toBe(false);
  expect(isHeld(mergeLocks(placedAgain, released, NOW))).toBe(true);
});

it('O-10: a year of default retention has 365 days', () => {
  const rule = { mode: 'COMPLIANCE', unit: 'Years', count: 2 };

  expect(defaultRetentionOf(makeBucket({ 'object-lock': { rule } }))?.periodMs).toBe(730 * DAY_MS);
});
