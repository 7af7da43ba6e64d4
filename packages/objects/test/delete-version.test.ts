import { codeOf, ObjectFixture } from './object-fixture';

let at: ObjectFixture;
beforeEach(async () => (at = await ObjectFixture.open()));

it('V-6, V-8: hides a key behind a delete marker, until the marker is deleted', async () => {
  await at.setVersioning('enabled');
  await at.put('k', 'kept');
  const { versionId, isDeleteMarker } = await at.delete('k');
  expect([isDeleteMarker, await codeOf(at.get('k'))]).toEqual([true, 'NoSuchKey']);
  await at.delete('k', { versionId });
  expect(String((await at.get('k')).bytes)).toBe('kept');
});

it.each([
  ['GOVERNANCE', false, 'AccessDenied'],
  ['GOVERNANCE', true, null],
  ['COMPLIANCE', true, 'AccessDenied'],
] as const)('O-12: %s with the bypass %s', async (mode, bypassesGovernance, code) => {
  await at.setVersioning('enabled');
  await at.configure('object-lock', { rule: { mode, unit: 'Days', count: 1 } });
  const { versionId } = await at.put('k', '');
  expect(await codeOf(at.delete('k', { versionId, bypassesGovernance }))).toBe(code);
});

it.each([
  [{ sizeBytes: 3 }, true, null],
  [{ sizeBytes: 4 }, true, 'PreconditionFailed'],
  [{ sizeBytes: 3 }, false, 'AccessDenied'],
  [{ ifMatch: ['*'] }, false, null],
])('C-10: the condition %j, when the caller may read: %s', async (condition, mayRead, code) => {
  await at.put('k', 'abc');
  if (!mayRead) at.denied.add('s3:GetObject');
  const conditions = { ifMatch: null, lastModifiedMs: null, sizeBytes: null, ...condition };
  expect(await codeOf(at.delete('k', { conditions }))).toBe(code);
});
