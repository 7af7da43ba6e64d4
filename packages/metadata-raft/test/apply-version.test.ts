import type { MetadataStatus } from '@azimuth/records';

import { commonApplyVersion } from '../src/membership/membership-reconciler';

it.each([
  ['all are new', [13, 13, 13], 13],
  ['one is old', [13, 12, 13], 12],
  ['one does not respond', [13, 13], 0],
])('the common version of three nodes when %s', (_case, versions, common) => {
  const statuses = versions.map(
    (applyVersion, n) =>
      ({ nodeId: `${n}`, groups: [{ integrity: { applyVersion } }] }) as unknown as MetadataStatus,
  );
  expect(
    commonApplyVersion(
      ['0', '1', '2'].map((nodeId) => ({ nodeId })),
      statuses,
    ),
  ).toBe(common);
});
