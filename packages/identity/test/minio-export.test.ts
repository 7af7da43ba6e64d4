import { zipSync } from 'fflate';

import { readMinioIdentities } from '../src';

const FILES = 'policies users groups svcaccts user_mappings group_mappings stsuser_mappings';

it.each([
  ['sessionPolicy-extracted', true],
  ['roleArn', false],
])('reads a service account with the claim %s: %s', (claim, isRead) => {
  const claims = { 'sa-policy': 'embedded-policy', [claim]: '{}' };
  const svc = { parent: 'bob', secretKey: '8 chars!', status: 'on', sessionPolicy: {}, claims };
  const files = FILES.split(' ').map((name) => {
    const text = JSON.stringify(name === 'svcaccts' ? { svc } : {});
    return [`iam-assets/${name}.json`, Buffer.from(text)] as const;
  });
  const { serviceAccounts } = readMinioIdentities(zipSync(Object.fromEntries(files)));
  expect(serviceAccounts.get('svc') !== null).toBe(isRead);
});
