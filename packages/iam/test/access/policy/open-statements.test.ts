import { evaluatePolicy } from '../../../src/access/policy/evaluate-policy';
import type { OpenStatements, PolicyVerdict } from '../../../src/access/policy/evaluate-policy';
import type { PolicyDocument } from '../../../src/access/policy/policy-document';
import type { VariableSource } from '../../../src/access/policy/policy-pattern';
import { contextOf, identityPolicy } from './policy-fixture';

const BUCKET = 'arn:aws:s3:::bucket';
const ALLOW = { Effect: 'Allow', Action: 's3:DeleteObject*', Resource: `${BUCKET}/a/*` };

describe('what a policy says to the keys of one request', () => {
  let asked: string[];
  let known: OpenStatements;

  beforeEach(() => {
    asked = [];
    known = new Map();
  });

  function verdict(
    policy: PolicyDocument,
    key: string | null,
    values: Readonly<Record<string, readonly string[]>> = {},
  ): PolicyVerdict {
    const context: VariableSource = (name) => {
      asked.push(name);
      return contextOf(values)(name);
    };
    const resource = key === null ? null : `${BUCKET}/${key}`;
    return evaluatePolicy(policy, {
      action: 's3:deleteobject',
      resource,
      context,
      names: null,
      known,
    });
  }

  it('is asked once for what does not depend on the key', () => {
    const Condition = { StringLike: { 'aws:UserAgent': '*a*b*', 'aws:Referer': '*' } };
    const policy = identityPolicy(
      { ...ALLOW, Condition },
      { ...ALLOW, Effect: 'Deny', Condition: { Bool: { 'aws:SecureTransport': 'false' } } },
    );
    const values = {
      'aws:useragent': ['aabb'],
      'aws:referer': ['x'],
      'aws:securetransport': ['true'],
    };
    const verdicts = ['a/1', 'b/1', 'a/2'].map((key) => verdict(policy, key, values));
    expect(verdicts).toEqual(['allow', 'none', 'allow']);
    expect(asked).toEqual(['aws:useragent', 'aws:referer', 'aws:securetransport']);
  });

  it.each([
    ['the version', { StringEquals: { 's3:VersionId': 'v' } }, { 's3:VersionId': ['v'] }],
    [
      'a tag',
      { StringEquals: { 's3:ExistingObjectTag/a': 'b' } },
      { 's3:ExistingObjectTag/a': ['b'] },
    ],
    [
      'a tag that is compared with',
      { StringEquals: { 'aws:username': '${s3:ExistingObjectTag/owner}' } },
      { 'aws:username': ['u'], 's3:ExistingObjectTag/owner': ['u'] },
    ],
  ])('is asked again about %s', (_what, Condition, values) => {
    const policy = identityPolicy({ ...ALLOW, Condition });
    expect(verdict(policy, 'a/1')).toBe('none');
    expect(verdict(policy, 'a/2', values)).toBe('allow');
  });

  it('has something to allow, as long as no key is known', () => {
    const Condition = { StringEquals: { 's3:ExistingObjectTag/a': 'b' } };
    expect(verdict(identityPolicy({ ...ALLOW, Condition }), null)).toBe('allow');
    expect(verdict(identityPolicy(ALLOW, { ...ALLOW, Effect: 'Deny' }), null)).toBe('allow');
    expect(verdict(identityPolicy({ ...ALLOW, Action: 's3:GetObject' }), null)).toBe('none');
    const isOther = { StringEquals: { 'aws:UserAgent': 'x' } };
    expect(verdict(identityPolicy({ ...ALLOW, Condition: isOther }), null)).toBe('none');
  });
});
