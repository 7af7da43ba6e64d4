const policy = (statement: object): string =>
  JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...statement }] });
export const allow = (Action: string): string => policy({ Action, Resource: '*' });
export const trust = (Principal: object): string => policy({ Principal, Action: 'sts:AssumeRole' });

export const SECRET = 'canary declared secret';
export const CANONICAL_ID = 'ab'.repeat(32);

export const ACCOUNT = {
  id: '111122223333',
  canonicalId: CANONICAL_ID,
  displayName: 'tenant',
  email: 'tenant@example.com',
  keys: [{ accessKey: 'TENANTROOT01', secretKey: SECRET }],
  users: [
    {
      name: 'bob',
      keys: [{ accessKey: 'TENANTBOB001', secretKey: `${SECRET} of bob` }],
      policies: { own: JSON.parse(allow('s3:ListAllMyBuckets')) as object },
      groups: ['devs'],
    },
  ],
  groups: [{ name: 'devs', attachedPolicies: ['arn:aws:iam::111122223333:policy/make'] }],
  roles: [{ name: 'r', trustPolicy: trust({ AWS: '111122223333' }) }],
  managedPolicies: [{ name: 'make', document: allow('s3:CreateBucket') }],
};
export const FILE = { accounts: [ACCOUNT] };
