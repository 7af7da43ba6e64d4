import { seededRandom } from '@azimuth/common';
import { makeSiblings, VirtualClock } from '@azimuth/testkit';

import { SignInLimit } from '../src/sign-in-limit';

it('blocks a key for a minute after five failures, but only for their address', async () => {
  const clock = new VirtualClock();
  const limit = new SignInLimit(clock, seededRandom(1));
  for (let failures = 0; failures < 5; failures += 1) {
    expect(limit.isBlocked('eve', 'root')).toBe(false);
    limit.noteFailure('eve', 'root');
  }
  expect(limit.isBlocked('eve', 'root')).toBe(true);
  expect([limit.isBlocked('alice', 'root'), limit.isBlocked('eve', 'eve')]).toEqual([false, false]);
  await clock.runUntil(60_000);
  expect(limit.isBlocked('eve', 'root')).toBe(false);
});

it('blocks an address that tries many keys, and its counter does not wrap around', () => {
  const limit = new SignInLimit(new VirtualClock(), seededRandom(1));
  for (let key = 1; key <= 300; key += 1) {
    limit.noteFailure('eve', String(key));
    expect(limit.isBlocked('eve', 'fresh')).toBe(key >= 100);
  }
});

it('counts the failures at all workers of a server together', () => {
  const limits = makeSiblings(5).map(
    (each) => new SignInLimit(new VirtualClock(), seededRandom(1), each),
  );
  for (const limit of limits) limit.noteFailure('192.0.2.1', 'KEY');
  expect(limits.filter((limit) => limit.isBlocked('192.0.2.1', 'KEY'))).toHaveLength(5);
});
