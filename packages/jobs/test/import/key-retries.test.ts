import { isRetryDue, UNSEEN } from '../../src/import/keys/sync-key';

it.each([
  [0, true],
  [24, false],
  [48, true],
])('a retry that is dated %d hours ahead is due: %s', (hours, isDue) => {
  expect(isRetryDue({ ...UNSEEN, retryMs: hours * 3_600_000 }, 0)).toBe(isDue);
});
