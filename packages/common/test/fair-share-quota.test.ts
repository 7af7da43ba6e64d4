import { FairShareQuota } from '../src/limits/fair-share-quota';
import type { Claim } from '../src/limits/fair-share-quota';

/** Takes all that fits, and returns how much that was. */
function fill(quota: FairShareQuota, account: string, claim?: Claim): number {
  let taken = 0;
  for (; quota.fits(account, 1, claim); taken += 1) quota.add(account, 1);
  return taken;
}

it('R1, R2, R3: each greedy account leaves quota for the next', () => {
  const quota = new FairShareQuota(4_096);
  const taken = Array.from({ length: 11 }, (_, account) => fill(quota, String(account)));
  expect(taken).toEqual([1_024, 1_024, 512, 256, 128, 64, 32, 16, 8, 4, 4]);
});

it('R4: no number of accounts takes the reserve', () => {
  const quota = new FairShareQuota(4_096);
  for (let account = 0; account < 500; account += 1) fill(quota, String(account), 'overhead');
  expect(fill(quota, '', 'reserve')).toBe(512);
});

it('lets overhead exceed a full share, and always lets an account shrink', () => {
  const quota = new FairShareQuota(4_096);
  expect([fill(quota, 'a'), fill(quota, 'a', 'overhead')]).toEqual([1_024, 512]);
  expect([quota.fits('a', 0), quota.fits('a', -1)]).toEqual([true, true]);
  quota.add('a', -600);
  expect(fill(quota, 'a')).toBe(88);
});
