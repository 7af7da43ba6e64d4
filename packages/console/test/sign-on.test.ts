import { systemClock, systemFiles, systemNetwork, systemRandom } from '@azimuth/common';

import { SignOn } from '../src/sign-on';
import { CLIENT, startProvider } from './identity-provider';

const HOST = {
  clock: systemClock,
  files: systemFiles,
  network: systemNetwork,
  random: systemRandom,
};
const CONFIG = {
  clusterId: 'c',
  region: 'east',
  consoleSessionSeconds: 60,
  oidcLoopbackHttp: true,
};
const SETTINGS = { ...CLIENT, roleArn: 'arn:aws:iam::1:role/staff', scope: 'openid', label: '' };

/** Signs in as a browser does, with changes to the ID token, the callback or the settings. */
async function signIn({ claims = {}, callback = {}, settings = {}, host = 'console.test:443' }) {
  const { issuer, close } = await startProvider('alice', claims);
  try {
    const signOn = new SignOn({ ...SETTINGS, issuer, ...settings }, CONFIG, HOST);
    const { url, flow } = await signOn.begin('browser', `https://${host}/_console/sign-on`);
    const { headers } = await fetch(url, { redirect: 'manual' });
    const query = Object.fromEntries(new URL(headers.get('location')!).searchParams);
    return await signOn.finish([flow], new URLSearchParams({ ...query, ...callback }));
  } finally {
    close();
  }
}

it('redeems the code, and asks STS for a session in the name of the subject', async () => {
  const { form } = await signIn({});

  expect(form.get('RoleSessionName')).toBe('alice');
  expect(form.get('WebIdentityToken')).toMatch(/^ey/);
});

it.each([
  ['the state of another browser', { callback: { state: 'other' } }],
  ['an error of the provider', { callback: { error: 'access_denied' } }],
  ['a callback of another issuer', { callback: { iss: 'https://other.test' } }],
  ['a token of another sign-in', { claims: { nonce: 'other' } }],
  ['a token for another client', { claims: { aud: 'other' } }],
  ['a token of another issuer', { claims: { iss: 'https://other.test' } }],
  ['an expired token', { claims: { exp: 1 } }],
  ['a wrong client secret', { settings: { clientSecret: 'wrong' } }],
])('refuses %s', async (_name, change) => {
  await expect(signIn(change)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
});

it('refuses a Host header that is no host', async () => {
  await expect(signIn({ host: 'a b' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

it('limits the size of a response', async () => {
  const claims = { padding: 'x'.repeat(256 * 1024) };

  await expect(signIn({ claims })).rejects.toMatchObject({ code: 'OVERLOADED' });
});
