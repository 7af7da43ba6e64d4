import { generateKeyPairSync } from 'node:crypto';

import { silentLogger } from '@azimuth/common';

import { IssuerKeys } from '../../src/identity/sts/issuer-keys';
import type { FetchedIssuer } from '../../src/identity/sts/issuer-keys';

/** Keys of identity providers are fetched when needed, but strangers cannot cause many fetches. */
const HOUR_MS = 3_600_000;
const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const jwk = publicKey.export({ format: 'jwk' });

class Provider {
  nowMs = 0;
  readonly asked: string[] = [];
  readonly keys = new IssuerKeys({
    clock: { monotonicMs: () => this.nowMs },
    logger: silentLogger,
    fetch: (url) => {
      this.asked.push(url);
      const document = this.documents[new URL(url).pathname];
      return document === undefined ? Promise.reject(new Error('down')) : Promise.resolve(document);
    },
  });
  documents: Record<string, unknown> = {};

  constructor(...keyIds: readonly string[]) {
    this.publish(...keyIds);
  }

  publish(...keyIds: readonly string[]): void {
    const configuration = { issuer: ISSUER.issuer, jwks_uri: 'https://keys.example.com/jwks' };
    this.documents = {
      '/realm/.well-known/openid-configuration': configuration,
      '/jwks': { keys: keyIds.map((kid) => ({ ...jwk, kid })) },
    };
  }

  async idsFor(keyId: string | null): Promise<readonly (string | null)[] | string> {
    return this.keys.keysOf(ISSUER, keyId).then(
      (keys) => keys.map((key) => key.keyId),
      (error: unknown) => (error instanceof Error && 'code' in error ? String(error.code) : '?'),
    );
  }
}

const ISSUER: FetchedIssuer = {
  issuer: 'https://idp.example.com/realm',
  accountId: '111122223333',
  rules: {
    allowsAddress: () => true,
    allowsLoopbackHttp: false,
    authorities: null,
    thumbprints: [],
  },
};

it('fetches the keys that the discovery document names once for many tokens', async () => {
  const provider = new Provider('a', 'b');

  const together = await Promise.all([provider.idsFor('a'), provider.idsFor('b')]);

  expect(together).toEqual([
    ['a', 'b'],
    ['a', 'b'],
  ]);
  expect(await provider.idsFor(null)).toEqual(['a', 'b']);
  expect(provider.asked).toEqual([
    'https://idp.example.com/realm/.well-known/openid-configuration',
    'https://keys.example.com/jwks',
  ]);
});

it('follows a rotation at the first token with the new key', async () => {
  const provider = new Provider('old');
  await provider.idsFor('old');
  provider.publish('new');

  expect(await provider.idsFor('old')).toEqual(['old']);
  expect(await provider.idsFor('new')).toEqual(['new']);
});

it('drops a key that the provider has withdrawn after an hour', async () => {
  const provider = new Provider('a', 'b');
  await provider.idsFor('a');
  provider.publish('a');
  provider.nowMs += HOUR_MS;

  expect(await provider.idsFor('b')).toEqual(['a']);
});

it('asks three times at once and then every 30 seconds, however many unknown keys', async () => {
  const provider = new Provider('a');
  for (let number = 0; number < 100; number += 1) await provider.idsFor(`unknown ${number}`);
  expect(provider.asked).toHaveLength(3 * 2);

  provider.nowMs += 30_000;
  for (let number = 0; number < 100; number += 1) await provider.idsFor(`unknown ${number}`);

  expect(provider.asked).toHaveLength(4 * 2);
  expect(await provider.idsFor('a')).toEqual(['a']);
});

it('uses the last keys for a day while the provider does not respond', async () => {
  const provider = new Provider('a');
  await provider.idsFor('a');
  provider.documents = {};
  provider.nowMs += 24 * HOUR_MS - 1;
  expect(await provider.idsFor('a')).toEqual(['a']);

  provider.nowMs += 1;

  expect(await provider.idsFor('a')).toBe('IDPCommunicationError');
});

it.each<[string, Readonly<Record<string, unknown>>]>([
  ['another issuer', { issuer: 'https://evil.example.com' }],
  ['the issuer with a slash', { issuer: `${ISSUER.issuer}/` }],
  ['no key set', { jwks_uri: undefined }],
  ['a key set that is no URL', { jwks_uri: 'jwks' }],
])('takes no keys from a discovery document with %s', async (_name, change) => {
  const provider = new Provider('a');
  const path = '/realm/.well-known/openid-configuration';
  provider.documents[path] = { ...(provider.documents[path] as object), ...change };

  expect(await provider.idsFor('a')).toBe('IDPCommunicationError');
});

it('takes no key set with more than 64 keys', async () => {
  const provider = new Provider(...Array.from({ length: 65 }, (_, index) => String(index)));

  expect(await provider.idsFor('0')).toBe('IDPCommunicationError');
});
