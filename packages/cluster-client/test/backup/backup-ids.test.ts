import { seededRandom } from '@azimuth/common';

import { backupTimeOf, newBackupId } from '../../src/backup/backup-format';

it('the id of a backup says when it began, without any key', () => {
  const nowMs = Date.UTC(2026, 11, 26, 9, 8, 7, 65);
  expect(backupTimeOf(newBackupId(nowMs, seededRandom(1)))).toBe(nowMs);
});
