import { seededRandom, StoreError } from '@azimuth/common';
import type { IdentityChange } from '@azimuth/records';

import { parseDeclaredIdentities } from '../../src/identity/iam/declared-identities';
import { planDeclaredIdentities } from '../../src/identity/iam/plan-declared-identities';
import { ACCOUNT, FILE, SECRET, trust } from './declared-file';
import { identitiesOf } from './identities';

const tools = { nowMs: 1_000, random: seededRandom(3) };
const planFor = (
  file: unknown,
  changes: readonly IdentityChange[] = [],
  nowMs = 1_000,
): readonly IdentityChange[] =>
  planDeclaredIdentities(parseDeclaredIdentities(JSON.stringify(file)), {
    ...tools,
    rootKey: Buffer.alloc(32, 1),
    nowMs,
    snapshot: identitiesOf(changes),
  });

/** A user that was created through the API. */
function carol(userId: string): IdentityChange {
  return {
    kind: 'user',
    name: `${ACCOUNT.id}/carol`,
    record: {
      accountId: ACCOUNT.id,
      userName: 'carol',
      userId,
      path: '/',
      createdMs: 1,
      isDeclared: false,
      groups: [],
      inlinePolicies: {},
      attachedPolicyArns: [],
      permissionsBoundaryArn: null,
      tags: {},
    },
  };
}

describe('the plan', () => {
  it('makes what is declared, once', () => {
    const first = planFor(FILE);

    expect(first.map(({ kind, name }) => `${kind} ${name}`).sort()).toEqual([
      'access-key TENANTBOB001',
      'access-key TENANTROOT01',
      'account 111122223333',
      'group 111122223333/devs',
      'policy 111122223333/make',
      'role 111122223333/r',
      'user 111122223333/bob',
    ]);
    expect(planFor(FILE, first, 2_000)).toEqual([]);
  });

  it('keeps ids and ages of what stays, and changes nothing else', () => {
    const first = planFor(FILE);
    const moved = { ...ACCOUNT, users: [{ ...ACCOUNT.users[0], path: '/moved/' }] };
    const second = planFor({ accounts: [moved] }, first, 2_000);
    const [before] = first.filter(({ kind }) => kind === 'user');

    expect(second).toEqual([{ ...before, record: { ...before?.record, path: '/moved/' } }]);
  });

  it('keeps the access key of a web identity for as long as its role exists', () => {
    const name = 'AKIAOFWEBUSER';
    const session = { sessionName: 'dana', claims: {}, tags: {}, expiresMs: 9_000 };
    const key: IdentityChange = {
      kind: 'access-key',
      name,
      record: {
        accessKeyId: name,
        sealedSecretKey: 's',
        accountId: ACCOUNT.id,
        userName: 'AROAOFROLE:subject',
        isActive: true,
        createdMs: 1,
        isDeclared: false,
        webIdentity: { roleName: 'r', roleId: 'AROAOFROLE', ...session },
      },
    };
    const stored = [...planFor(FILE), key];

    expect(planFor(FILE, stored)).toEqual([]);
    const withoutRole = { accounts: [{ ...ACCOUNT, roles: [] }] };
    expect(planFor(withoutRole, stored)).toContainEqual({ ...key, record: null });
  });

  it('removes what the file names no more, with the keys that the API made for it', () => {
    const first = planFor(FILE);
    const apiKey: IdentityChange = {
      kind: 'access-key',
      name: 'AKIAOFBOB',
      record: {
        accessKeyId: 'AKIAOFBOB',
        sealedSecretKey: 's',
        accountId: ACCOUNT.id,
        userName: 'bob',
        isActive: true,
        createdMs: 1,
        isDeclared: false,
      },
    };
    const removed = planFor({ accounts: [] }, [...first, apiKey]);

    expect(removed.map(({ record }) => record)).toEqual(Array(8).fill(null));
    expect(removed.some(({ name }) => name === 'AKIAOFBOB')).toBe(true);
  });

  it('leaves alone what the API made', () => {
    const user = carol('AIDAC');
    const first = planFor(FILE, [user]);

    expect(planFor(FILE, [user, ...first])).toEqual([]);
    expect(first.some(({ name }) => name.endsWith('carol'))).toBe(false);
  });
});

describe('the trust policy of a declared role', () => {
  const trusting = (name: string): object => ({
    accounts: [
      {
        ...ACCOUNT,
        roles: [
          { name: 'r', trustPolicy: trust({ AWS: `arn:aws:iam::${ACCOUNT.id}:user/${name}` }) },
        ],
      },
    ],
  });
  const trusted = (changes: readonly IdentityChange[]): string => {
    const role = identitiesOf(changes).get('role', `${ACCOUNT.id}/r`);
    return /(?:AIDA|arn:)[^"]+/.exec(role?.assumeRolePolicy ?? '')?.[0] ?? '';
  };
  const bobId = (changes: readonly IdentityChange[]): string | undefined =>
    identitiesOf(changes).get('user', `${ACCOUNT.id}/bob`)?.userId;

  it('names the declared user, who has another id when declared again', () => {
    const first = planFor(trusting('bob'));
    const without = [...first, ...planFor({ accounts: [{ ...ACCOUNT, users: [] }] }, first)];
    const again = [...without, ...planFor(trusting('bob'), without)];

    expect(trusted(first)).toBe(bobId(first));
    expect(bobId(again)).not.toBe(bobId(first));
    expect(trusted(again)).toBe(bobId(again));
    expect(planFor(trusting('bob'), again)).toEqual([]);
  });

  it('does not pass on to another user of the API with the same name', () => {
    const first = [carol('AIDAFIRST')];
    const applied = [...first, ...planFor(trusting('carol'), first)];
    const succeeded = [...applied, carol('AIDASECOND')];

    expect(trusted(applied)).toBe('AIDAFIRST');
    expect(planFor(trusting('carol'), succeeded)).toEqual([]);

    const changed = [...succeeded, ...planFor(FILE, succeeded)];
    expect(trusted([...changed, ...planFor(trusting('carol'), changed)])).toBe('AIDASECOND');
  });
});

describe('a file that is refused', () => {
  const change = (more: object): string => JSON.stringify({ accounts: [{ ...ACCOUNT, ...more }] });
  const keys = (accessKey: string, secretKey: string): string =>
    change({ keys: [{ accessKey, secretKey }] });

  it.each<[string, string, RegExp]>([
    ['no JSON', `{"accounts": [{"keys": "${SECRET}`, /not valid JSON/],
    ['no accounts', '{}', /accounts/],
    ['an unknown field', change({ colour: 'red' }), /colour/],
    ['a short id', change({ id: '1' }), /12 digits/],
    ['a canonical id of other letters', change({ canonicalId: 'x'.repeat(64) }), /canonical id/],
    ['a well-known secret', keys('TENANTROOT01', 'minioadminminioadmin'), /well known/],
    ['an empty secret', keys('TENANTROOT01', ''), /secretKey/],
    ['a secret that is too short', keys('TENANTROOT01', 'shortsecret'), /at least 16/],
    ['two accounts of an id', JSON.stringify({ accounts: [ACCOUNT, ACCOUNT] }), /twice/],
    ['two users of a name', change({ users: [...ACCOUNT.users, { name: 'BOB' }] }), /twice/],
    ['an unknown group', change({ groups: [] }), /there is no group devs/],
    ['an unknown policy', change({ managedPolicies: [] }), /there is no policy/],
    [
      'a policy that is none',
      change({ managedPolicies: [{ name: 'make', document: '{}' }] }),
      /make|document/,
    ],
    [
      'a trust policy that is none',
      change({ roles: [{ name: 'r', trustPolicy: {} }] }),
      /trustPolicy/,
    ],
  ])('has %s, and the reason says so without its secrets', (_name, text, reason) => {
    let refusal = 'it was accepted';
    try {
      parseDeclaredIdentities(text);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      refusal = JSON.stringify([error.code, error.detail]);
    }

    expect(refusal).toMatch(reason);
    expect(refusal).toContain('INVALID_ARGUMENT');
    expect(refusal).not.toContain(SECRET);
  });
});
