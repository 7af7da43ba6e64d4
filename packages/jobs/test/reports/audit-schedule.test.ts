import { isAuditDue } from '../../src/reports/audit/bucket-audit';

const DAY_MS = 86_400_000;

it.each([
  [9.9, true],
  [10.1, false],
  [40, true],
])('at noon of day 10, after a report on day %d, an audit is due: %s', (day, isDue) => {
  expect(isAuditDue(day * DAY_MS, 10.5 * DAY_MS, DAY_MS)).toBe(isDue);
});
