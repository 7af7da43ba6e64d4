import type { IncomingMessage } from 'node:http';

import { seededRandom } from '@azimuth/common';
import { clusterRootPrincipal } from '@azimuth/iam';
import type { Credential } from '@azimuth/iam';
import { TEST_ROOT_KEY } from '@azimuth/testkit';

import { makeCluster } from '../../admin/test/memory-cluster';
import { Sessions, withEnded } from '../src/sessions';

const BROWSER = 'b'.repeat(32);
const NAME = { accessKeyId: 'KEY', sessionToken: null };
const CONFIG = {
  clusterId: 'c'.repeat(32),
  region: 'east',
  rootKey: TEST_ROOT_KEY,
  consoleSessionSeconds: 60,
  oidcLoopbackHttp: false,
};

async function signIn() {
  const { cluster, clock } = await makeCluster();
  const principal = clusterRootPrincipal(CONFIG.clusterId);
  const credential = { principal, secretKey: 'the secret key' } as Credential;
  const keys = new Map([[NAME.accessKeyId, credential]]);
  const credentials = { lookup: (accessKeyId: string) => keys.get(accessKeyId) ?? null };
  const parts = { ...cluster, credentials, random: seededRandom(1) };
  const gateway = (change = {}) => new Sessions({ ...CONFIG, ...change }, parts);
  const sessions = gateway();
  const begin = () => {
    const { session } = sessions.begin(NAME, credential, BROWSER);
    const [cookie = ''] = sessions.cookie('session', session, false).split(';');
    const isValid = (at = gateway(), change = {}): boolean => {
      const headers = { cookie, 'x-azimuth-browser': BROWSER, ...change };
      return at.of({ headers } as unknown as IncomingMessage) !== null;
    };
    return { session, cookie, isValid };
  };
  return { ...begin(), begin, sessions, gateway, clock, keys, credential };
}

describe('C1: a session ends', () => {
  it('at its time', async () => {
    const { isValid, clock } = await signIn();
    await clock.runUntil(59_000);
    expect(isValid()).toBe(true);
    await clock.runUntil(60_000);
    expect(isValid()).toBe(false);
  });

  it('at its sign-out, on every gateway, and leaves the other sessions of the key', async () => {
    const { isValid, sessions, session, credential, begin } = await signIn();
    const other = begin();
    await sessions.end(session, credential.principal);
    expect([isValid(), other.isValid()]).toEqual([false, true]);
  });

  it('when its key is gone, or has a new secret', async () => {
    const { isValid, keys, credential } = await signIn();
    keys.set('KEY', { ...credential, secretKey: 'another one' });
    expect(isValid()).toBe(false);
    keys.clear();
    expect(isValid()).toBe(false);
  });

  it('permanently, although the record of many sign-outs stays small', () => {
    const times = Array.from({ length: 100 }, (_, at) => (at * 37) % 100);
    const ended = times.reduce<ReturnType<typeof withEnded>>(
      (before, ms) => withEnded(before, { userId: 'u', fromMs: ms, toMs: ms, expiresMs: ms }),
      [],
    );
    expect(ended).toHaveLength(16);
    for (const ms of times)
      expect(ended.some((each) => each.fromMs <= ms && ms <= each.expiresMs)).toBe(true);
  });
});

it.each([undefined, '', 'a'.repeat(32)])('C2: needs its browser, not %j', async (id) => {
  const { isValid, sessions } = await signIn();
  expect(isValid(sessions, { 'x-azimuth-browser': id })).toBe(false);
});

it('counts in no other cluster, and as no other kind of ticket', async () => {
  const { isValid, gateway, sessions, session, cookie } = await signIn();
  expect(isValid(gateway({ rootKey: Buffer.alloc(32, 7) }))).toBe(false);
  const ticket = cookie.replace(/=.*/, `=${sessions.encrypt('download', session)}`);
  expect(isValid(sessions, { cookie: ticket })).toBe(false);
  expect(isValid(sessions, { cookie: `${ticket}; ${cookie}` })).toBe(true);
});

it('is looked for among four cookies only, because each costs a decryption', async () => {
  const { isValid, sessions, cookie } = await signIn();
  const after = (count: number) => ({
    cookie: cookie.replace(/=.*/, '=x; ').repeat(count) + cookie,
  });
  expect([isValid(sessions, after(3)), isValid(sessions, after(4))]).toEqual([true, false]);
});

it('is in a cookie that no script reads, and that plain HTTP never gets from HTTPS', async () => {
  const { sessions, session } = await signIn();
  expect(sessions.cookie('session', session, true).split('; ').slice(1)).toEqual([
    'Path=/_console/',
    'Max-Age=60',
    'HttpOnly',
    'SameSite=Strict',
    'Secure',
  ]);
});
