import type { IdentityChange, IdentityKind, IdentityRecords } from '@azimuth/records';

import { identitiesOf } from './identities';
import { ALL, allow, planImport, policyOf, serviceAccount, USER } from './minio-source';
import type { Export } from './minio-source';

const accountId = '111122223333';
const SOURCE = {
  policies: { all: policyOf(ALL) },
  users: { bob: USER },
  groups: { staff: { members: ['bob'], status: 'enabled' } },
  svcaccts: { svc: serviceAccount('bob') },
  group_mappings: { staff: { policy: 'all' } },
};

function plan(files: Export, before: readonly IdentityChange[] = [], source = 'minio') {
  const scope = { accountId, source, snapshot: identitiesOf(before), nowMs: before.length };
  const { changes, result } = planImport(files, scope);
  return {
    changes,
    steps: changes.map(
      ({ kind, name, record }) =>
        `${record ? 'put' : 'remove'} ${kind} ${name.replace(`${accountId}/`, '')}`,
    ),
    notes: result.notes.map(({ subject, problem }) => `${subject}: ${problem}`),
  };
}

const FIRST = plan(SOURCE).changes;

/** A local edit to a record that the first import run created. */
function edited<Kind extends IdentityKind>(kind: Kind, fields: Partial<IdentityRecords[Kind]>) {
  const change = FIRST.find((each) => each.kind === kind);
  return { ...change, record: { ...change?.record, ...fields } } as IdentityChange;
}

it('I3: writes each record before those that name it, and removes it after them', () => {
  const records = ['policy all', 'group staff', 'user bob', 'access-key bob', 'access-key svc'];
  expect(plan(SOURCE).steps).toEqual(records.map((each) => `put ${each}`));
  expect(plan({}, FIRST).steps).toEqual(
    ['access-key bob', 'access-key svc', 'user bob', 'group staff', 'policy all'].map(
      (each) => `remove ${each}`,
    ),
  );
});

it.each([0, 1, 2, 3, 4, 5])('does only the rest after a run that made %d changes', (count) => {
  expect(plan(SOURCE, FIRST.slice(0, count)).steps).toEqual(plan(SOURCE).steps.slice(count));
});

it.each<[string, Export, string[]]>([
  ['a policy', { policies: { all: policyOf(allow('GetObject', '*')) } }, ['put policy all']],
  ['a secret', { users: { bob: { ...USER, secretKey: 'another one' } } }, ['put access-key bob']],
  ['a membership', { groups: { staff: { members: [], status: 'enabled' } } }, ['put user bob']],
  ['a removed key', { svcaccts: {} }, ['remove access-key svc']],
  [
    'a disabled user',
    { users: { bob: { ...USER, status: 'disabled' } } },
    ['put user bob', 'put access-key bob', 'put access-key svc'],
  ],
])('follows %s in a second run', (_, change, steps) => {
  expect(plan({ ...SOURCE, ...change }, FIRST).steps).toEqual(steps);
});

it.each<[string, Export, RegExp]>([
  ['a colon', { policies: { 'a:b': policyOf(ALL) } }, /^policy a:b: it is called a_b-\w{8} /],
  ['other letters', { users: { 'jörg/b': USER } }, /^user jörg\/b: it is called j_rg_b-\w{8} /],
  ['a long name', { users: { ['x'.repeat(65)]: USER } }, /it is called x{55}-\w{8} /],
  ['another case', { users: { BOB: USER, bob: USER } }, /^user bob: it is called bob-\w{8} /],
])('changes a name with %s, once', (_, files, note) => {
  const { changes, notes } = plan(files);
  expect(notes).toEqual([expect.stringMatching(note)]);
  expect(plan(files, changes)).toEqual({ changes: [], steps: [], notes });
});

it.each([
  [
    'were made here',
    FIRST.map((each) => ({ ...each, record: { ...each.record, imported: undefined } })),
  ],
  ['have another source', plan(SOURCE, [], 'other').changes],
])('I1: leaves alone the identities of the same names that %s', (_, records) => {
  const foreign = records as readonly IdentityChange[];
  const { changes, steps, notes } = plan(SOURCE, foreign);

  expect(steps.join()).toMatch(/^put policy all-\w{8},put group staff-\w{8},put user bob-\w{8}$/);
  expect(notes.filter((note) => note.includes('key is in use here'))).toHaveLength(2);
  expect(plan({}, [...foreign, ...changes]).steps).toEqual(
    steps.map((step) => step.replace('put', 'remove')).reverse(),
  );
});

it.each<[string, string, IdentityChange[]]>([
  ['another account', 'bob', [edited('access-key', { accountId: '999988887777' })]],
  ['our root', 'our-root', []],
])('I1: does not take the key of %s', (_, name, before) => {
  const { steps, notes } = plan({ users: { [name]: USER } }, before);
  expect(steps).toEqual([`put user ${name}`]);
  expect(notes).toEqual([expect.stringMatching(/key is in use here/)]);
});

it('I2: keeps what was added to a user here', () => {
  const bob = edited('user', {
    groups: ['staff', 'local'],
    attachedPolicyArns: ['arn:aws:iam::aws:policy/ReadOnlyAccess'],
    inlinePolicies: { own: '{}' },
    permissionsBoundaryArn: 'arn:aws:iam::aws:policy/ReadOnlyAccess',
  });
  expect(plan(SOURCE, [...FIRST, bob]).steps).toEqual([]);
});

it('I2: keeps a removed user who has a key from here, but without rights', () => {
  const key = edited('access-key', { imported: undefined });
  const { changes, notes } = plan({}, [...FIRST, key]);

  expect(notes).toEqual(['user bob: it is gone from MinIO, but still in use here']);
  expect(changes.find(({ kind }) => kind === 'user')?.record).toMatchObject({
    groups: [],
    inlinePolicies: { 'minio-import': expect.stringContaining('"Deny"') as unknown },
  });
});

it.each([
  ['minio-root', ['put user minio-root', 'put access-key svc']],
  ['former-root', []],
])('takes a service account of %s only if that key has read the export', (parent, steps) => {
  expect(plan({ svcaccts: { svc: serviceAccount(parent) } }).steps).toEqual(steps);
});
