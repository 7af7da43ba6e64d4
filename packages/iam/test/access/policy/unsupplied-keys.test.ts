import { failOpenKeys } from '../../../src/access/policy/conditions/unsupplied-keys';
import { parsePolicyDocument } from '../../../src/access/policy/parse-policy';
import { identityPolicy, policyText } from './policy-fixture';

it.each([
  ['Deny', 's3:*', 'StringEquals', 'aws:SorceIp', true],
  ['Deny', 's3:*', 'StringNotEquals', 'aws:SorceIp', false],
  ['Allow', 's3:*', 'StringEquals', 'jwt:groups', false],
  ['Allow', 's3:*', 'StringEqualsIfExists', 'jwt:groups', true],
  ['Allow', '*', 'ForAllValues:StringEquals', 'kms:GrantOperations', true],
  ['Deny', 's3:*', 'StringEquals', 's3:BucketTag/tier', true],
  ['Deny', 's3:*', 'StringEquals', 'aws:ResourceTag/tier', true],
  ['Deny', 'iam:*', 'StringEquals', 'aws:ResourceTag/tier', false],
  ['Deny', 's3:*', 'StringEquals', 'idp.example.com:email', true],
  ['Deny', 's3:*', 'StringEquals', 'idp.example.com:sub', false],
  ['Deny', 's3:*', 'StringEquals', 'aws:SourceVpc', false],
  ['Deny', '*', 'StringEquals', 'aws:ResourceTag/tier', true],
  ['Deny', 's3:*', 'StringEquals', 'oidc:sub', true],
  ['Deny', 's3:*', 'ForAnyValue:StringEquals', 'aws:CalledVia', false],
  ['Deny', '*', 'StringEquals', 'ec2:Region', false],
  ['Deny', 'ec2:*', 'StringEquals', 'ec2:Region', false],
])('%s %s if %s %s fails open: %s', (Effect, Action, operator, key, failsOpen) => {
  const policy = identityPolicy({
    Effect,
    Action,
    Resource: '*',
    Condition: { [operator]: { [key]: 'x' } },
  });
  expect(failOpenKeys(policy)).toEqual(failsOpen ? [key.toLowerCase()] : []);
});

it('finds a variable that turns a Deny off', () => {
  const policy = identityPolicy({
    Effect: 'Deny',
    Action: '*',
    Resource: 'arn:aws:s3:::${jwt:sub}',
  });
  expect(failOpenKeys(policy)).toEqual(['jwt:sub']);
});

it('finds a claim of another provider than the trust policy names', () => {
  const text = policyText({
    Effect: 'Deny',
    Action: 'sts:*',
    Principal: { Federated: 'arn:aws:iam::111122223333:oidc-provider/idp.test/realm' },
    Condition: { StringEquals: { 'idp.test/realm:email': 'x', 'idp.test:sub': 'x' } },
  });
  expect(failOpenKeys(parsePolicyDocument(text, 'trust'))).toEqual(['idp.test:sub']);
});
