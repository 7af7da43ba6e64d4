/** Translated policy texts and problems. `imported-identities.test.ts` tests what they allow. */
import { POLICY_BYTES_MAX, translateMinioBucketPolicy } from '@azimuth/iam';

import { DENY_ALL_POLICY, translatePolicy } from '../../src/identity/minio/translate-policy';
import { ALL, allow, deny, policyOf } from './minio-source';

const when = (operator: string, key: string, value: string) => ({
  Condition: { [operator]: { [key]: [value] } },
});
const ofVersion = when('StringNotEquals', 's3:versionid', '');

it.each([
  ['ID', { ...policyOf(ALL), ID: 'x' }],
  ['the resource **', policyOf({ ...ALL, Resource: ['**'] })],
  ['a repeated Sid', policyOf({ ...ALL, Sid: 'a' }, { ...ALL, Sid: 'a' })],
  ['no Resource', policyOf({ ...ALL, Resource: undefined })],
])('takes %s, which IAM refuses', (_, document) => {
  expect(translatePolicy(document, 'user')).toEqual(translatePolicy(policyOf(ALL), 'user'));
});

it('divides a policy that is too large for IAM, but not that of a service account', () => {
  const paths = Array.from({ length: 1_000 }, (_, index) => `bucket-${index}/*`);
  const large = policyOf(allow('GetObject', paths.join(' ')));
  const { documents, problems } = translatePolicy(large, 'user');

  expect(problems).toEqual([]);
  expect(documents.filter(({ length }) => length > POLICY_BYTES_MAX)).toEqual([]);
  expect(paths.filter((path) => !documents.join().includes(`:::${path}"`))).toEqual([]);
  expect(translatePolicy(large, 'session').documents).toEqual([DENY_ALL_POLICY]);
});

it('T2: gives the same text for lists in another order', () => {
  expect(translatePolicy(policyOf(allow('GetObject PutObject', 'a/* b/*')), 'user')).toEqual(
    translatePolicy(policyOf(allow('PutObject GetObject', 'b/* a/*')), 'user'),
  );
});

it.each([
  [/admin:\*/, { Effect: 'Allow', Action: ['admin:*'] }],
  [/s3:ForceDeleteBucket cannot be granted/, allow('ForceDeleteBucket', '*')],
  [/jwt:sub.*grants less/, allow('GetObject', 'a/${jwt:sub}/*')],
  [/ldap:user.*refuses more/, deny('GetObject', 'a/${ldap:user}/*')],
  [/aws:groups.*refuses more/, deny('GetObject', '*', when('StringEquals', 'aws:groups', 'x'))],
  [/listing of versions/, deny('ListBucket', 'a')],
  [/DeleteObjects/, deny('DeleteObject', 'a/*', ofVersion)],
  [/DeleteObjects/, allow('DeleteObject', 'a/*', ofVersion)],
  [/grants nothing/, { ...ALL, Unknown: 1 }],
  [/denies everything/, deny('GetObject', '*', { Unknown: 1 })],
])('T1: reports %s', (problem, statement) => {
  expect(translatePolicy(policyOf(statement), 'user').problems).toEqual([
    expect.stringMatching(problem),
  ]);
});

const anybody = { Principal: { AWS: ['*'] } };

it.each([
  ['downloads', allow('GetObject', 'a/*', anybody), true, []],
  ['uploads', allow('PutObject', 'a/*', anybody), true, [/x-amz-acl: private/]],
  ['a listener', allow('ListBucket ListenBucketNotification', 'a', anybody), true, []],
  ['only a Deny', deny('PutObject', 'a/*', anybody), false, []],
  ['a user', allow('GetObject', 'a/*', { Principal: { AWS: ['bob'] } }), false, [/named/]],
  ['another bucket', allow('GetObject', 'b/*', anybody), false, [/grants less/]],
])('translates a bucket policy for %s', (_, statement, hasPolicy, problems) => {
  const { policy, notes } = translateMinioBucketPolicy(JSON.stringify(policyOf(statement)), 'a');
  expect(policy !== undefined).toBe(hasPolicy);
  expect(notes.map(({ problem }) => problem)).toEqual(
    problems.map((each): unknown => expect.stringMatching(each)),
  );
});
