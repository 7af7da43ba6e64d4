import { readExport, serviceAccount } from './minio-source';

it.each([
  ['sessionPolicy-extracted', true],
  ['roleArn', false],
])('reads a service account with the claim %s: %s', (claim, isRead) => {
  const claims = { 'sa-policy': 'embedded-policy', [claim]: '{}' };
  const svc = serviceAccount('bob', { sessionPolicy: {}, claims });
  expect(readExport({ svcaccts: { svc } }).serviceAccounts.get('svc') !== null).toBe(isRead);
});

it.each([
  ['1970-01-01T00:00:00Z', null],
  ['0001-01-01T00:00:00Z', null],
  [null, null],
  ['2030-01-01T01:00:00+01:00', Date.UTC(2030, 0, 1)],
  ['tomorrow', undefined],
])('reads the expiry %s as %s', (expiration, expiresMs) => {
  const { serviceAccounts } = readExport({
    svcaccts: { svc: serviceAccount('bob', { expiration }) },
  });
  expect(serviceAccounts.get('svc')?.expiresMs).toBe(expiresMs);
});
