import type { RootKey } from '@azimuth/cluster-client';
import { seededRandom } from '@azimuth/common';
import { rootOfAccount } from '@azimuth/iam';
import type { IdentityChange } from '@azimuth/records';

import { AccountIdentities } from '../../src/identity/iam/account-identities';
import { IAM_ACTIONS } from '../../src/identity/iam/iam-actions';
import { QueryError } from '../../src/identity/query/query-error';
import { QueryParameters } from '../../src/identity/query/query-parameters';
import { allow } from './declared-file';
import { identitiesOf } from './identities';

const [OWN, OTHER] = ['111122223333', '444455556666'];
const ADMIN = 'arn:aws:iam::aws:policy/AdministratorAccess';
const POLICY = `arn:aws:iam::${OWN}:policy/p`;
const DOCUMENT = `PolicyDocument=${allow('s3:*')}`;
const random = seededRandom(1);
let changes: IdentityChange[];

/** Runs `Action form`. Returns the result's XML, or the error code. */
function run(line: string, accountId = OWN): string {
  const [name = '', form = ''] = line.split(' ');
  try {
    const outcome = IAM_ACTIONS.get(name)!.run({
      caller: rootOfAccount({ accountId, canonicalId: '', displayName: 'root' }),
      parameters: QueryParameters.parse(form),
      account: new AccountIdentities(identitiesOf(changes), accountId),
      nowMs: 0,
      random,
      rootKey: { encryptionKeys: () => Buffer.alloc(32) } as unknown as RootKey,
      allowsHttpProviders: false,
      operatorAccountId: '',
      storesLineage: true,
    });
    changes.push(...outcome.changes);
    return outcome.result?.map((each) => each?.xml).join('') ?? 'done';
  } catch (error) {
    if (error instanceof QueryError) return error.code;
    throw error;
  }
}

const tag = (number: number, key: string): string =>
  `Tags.member.${number}.Key=${key}&Tags.member.${number}.Value=v`;

beforeEach(() => {
  changes = [];
  run('CreateUser UserName=Bob');
  run('CreateGroup GroupName=devs');
  run(`CreatePolicy PolicyName=p&${DOCUMENT}`);
});

it.each([
  ['CreateUser UserName=BOB', 'EntityAlreadyExists'],
  ['CreateGroup GroupName=Devs', 'EntityAlreadyExists'],
  [`CreateUser UserName=${'a'.repeat(65)}`, 'ValidationError'],
  [`CreateUser UserName=eve&PermissionsBoundary=${POLICY}2`, 'NoSuchEntity'],
  [`TagUser UserName=bob&${tag(1, 'aws:team')}`, 'InvalidInput'],
  // A condition on `aws:RequestTag/team` would see only the first of the two.
  [`TagUser UserName=bob&${tag(1, 'team')}&${tag(2, 'Team')}`, 'InvalidInput'],
  [`TagPolicy PolicyArn=${ADMIN}&${tag(1, 'team')}`, 'UnmodifiableEntity'],
  [`DeletePolicy PolicyArn=${ADMIN}`, 'AccessDenied'],
  [`DeletePolicyVersion PolicyArn=${POLICY}&VersionId=v1`, 'DeleteConflict'],
  ['CreateOpenIDConnectProvider Url=http://idp.example.com', 'ValidationError'],
])('%s is refused with %s', (line, code) => {
  expect(run(line)).toBe(code);
});

it.each([
  ['CreateAccessKey UserName=bob', 'DeleteUser UserName=bob'],
  ['AddUserToGroup UserName=bob&GroupName=devs', 'DeleteUser UserName=bob'],
  ['AddUserToGroup UserName=bob&GroupName=devs', 'DeleteGroup GroupName=devs'],
  [`PutGroupPolicy GroupName=devs&PolicyName=own&${DOCUMENT}`, 'DeleteGroup GroupName=devs'],
  [`AttachUserPolicy UserName=bob&PolicyArn=${ADMIN}`, 'DeleteUser UserName=bob'],
  [
    `PutUserPermissionsBoundary UserName=bob&PermissionsBoundary=${POLICY}`,
    `DeletePolicy PolicyArn=${POLICY}`,
  ],
])('a successor inherits nothing: after %s, %s is refused', (before, removal) => {
  run(before);

  expect(run(removal)).toBe('DeleteConflict');
});

it.each([
  'GetUser UserName=bob',
  `GetPolicy PolicyArn=${POLICY}`,
  `DeletePolicy PolicyArn=${POLICY}`,
])('another account finds nothing with %s', (line) => {
  expect(run(line, OTHER)).toBe('NoSuchEntity');
});

it('keys and members follow a new name', () => {
  run('CreateAccessKey UserName=bob');
  run('AddUserToGroup UserName=bob&GroupName=devs');

  run('UpdateUser UserName=bob&NewUserName=rob');
  run('UpdateGroup GroupName=devs&NewGroupName=ops');

  expect(run('ListAccessKeys UserName=rob')).toContain('<AccessKeyId>AKIA');
  expect(run('GetGroup GroupName=ops')).toContain('<UserName>rob<');
  expect(run('GetUser UserName=bob')).toBe('NoSuchEntity');
});

it('a page goes on after its marker, also when that user is gone', () => {
  for (const name of ['carol', 'alice']) run(`CreateUser UserName=${name}`);
  const marker = /<Marker>(\w+)/.exec(run('ListUsers MaxItems=2'))![1]!;

  run('DeleteUser UserName=bob');

  expect(run(`ListUsers Marker=${marker}`).match(/(?<=<UserName>)\w+/g)).toEqual(['carol']);
});
