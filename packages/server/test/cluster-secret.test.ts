import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import {
  createSecret,
  hasStoredSecret,
  refuseExposedSecret,
  requireKeys,
  encryptStoredSecret,
  secretsOf,
} from '../src/cluster-secret';
import { parseServerConfig } from '../src/server-config';
import { useDataDirectory } from './data-directory';

const [SECRET, NEXT_SECRET] = ['s'.repeat(32), 'n'.repeat(32)];
const [OLD, NEW] = ['o', 'n'].map((fill) => Buffer.alloc(32, fill).toString('base64'));
const data = useDataDirectory();
const configOf = (flags: object = {}) =>
  parseServerConfig({ flags: { data: data(), ...flags } }, systemHost);
const stored = (): string => readFileSync(join(data(), 'cluster-secret'), 'utf8');

describe('the cluster secret', () => {
  it('is created once, and never stored when the settings give it', () => {
    createSecret(systemFiles, configOf({ clusterSecret: SECRET }), seededRandom(1));
    expect(hasStoredSecret(systemFiles, data())).toBe(false);
    createSecret(systemFiles, configOf(), seededRandom(1));
    const first = stored();
    createSecret(systemFiles, configOf(), seededRandom(2));
    expect(stored()).toBe(first);
  });

  it('is encrypted with each root key of a rotation, and opens with no other', () => {
    createSecret(systemFiles, configOf(), seededRandom(1));
    const secrets = secretsOf(systemFiles, configOf());
    expect(encryptStoredSecret(systemFiles, configOf())).toBe(false);
    expect(encryptStoredSecret(systemFiles, configOf({ rootKey: `${NEW},${OLD}` }))).toBe(true);
    expect(stored()).not.toContain(secrets[0]);
    for (const rootKey of [NEW, OLD])
      expect(secretsOf(systemFiles, configOf({ rootKey }))).toEqual(secrets);

    encryptStoredSecret(systemFiles, configOf({ rootKey: NEW }));
    expect(() => secretsOf(systemFiles, configOf({ rootKey: OLD }))).toThrow(
      'the root key is wrong',
    );
    expect(() => secretsOf(systemFiles, configOf())).toThrow('the root key is missing');
  });

  it('stays as it is when a wrong root key tries to encrypt it', () => {
    createSecret(systemFiles, configOf({ rootKey: OLD }), seededRandom(1));
    const encrypted = stored();
    encryptStoredSecret(systemFiles, configOf({ rootKey: NEW }));
    expect(stored()).toBe(encrypted);
  });

  it('is stored in plaintext only beside the metadata and a gateway', () => {
    const refusing = (flags: object) => () => refuseExposedSecret(systemFiles, configOf(flags));
    expect(refusing({})).not.toThrow();
    expect(refusing({ roles: 'storage' })).toThrow('must not keep the cluster secret');
    expect(refusing({ roles: 'storage', rootKey: NEW })).not.toThrow();
    expect(refusing({ roles: 'storage', clusterSecret: SECRET })).not.toThrow();
    createSecret(systemFiles, configOf(), seededRandom(1));
    expect(refusing({ roles: 'storage', clusterSecret: SECRET })).toThrow('must not keep');
  });
});

describe('the keys of a cluster', () => {
  it('need a secret, and strong credentials', () => {
    expect(() => requireKeys(systemFiles, configOf())).toThrow('the cluster secret is missing');
    const weak = { clusterSecret: SECRET, secretKey: 'passwordpassword' };
    expect(() => requireKeys(systemFiles, configOf(weak))).toThrow('well known');
  });

  it('differ by purpose, and include those of the old secret during a rotation', () => {
    const before = requireKeys(systemFiles, configOf({ clusterSecret: SECRET }));
    const keys = [before.rootKey, before.fileKey, ...before.authoritySeeds];
    expect(new Set(keys.map((key) => key.toString('hex'))).size).toBe(3);

    const during = requireKeys(
      systemFiles,
      configOf({ clusterSecret: `${NEXT_SECRET},${SECRET}` }),
    );
    expect(during.rootKey.subarray(32)).toEqual(before.rootKey);
    expect(during.authoritySeeds.slice(1)).toEqual(before.authoritySeeds);
    expect(during.accessKey).not.toBe(before.accessKey);
  });
});
