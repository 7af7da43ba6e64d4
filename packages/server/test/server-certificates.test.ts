import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom, systemClock, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { adminSettingsOf, clusterSecretOf, provenCredentialsOf } from '../src/admin-settings';
import { requireKeys } from '../src/cluster-secret';
import { ServerCertificates } from '../src/server-certificates';
import { parseServerConfig } from '../src/server-config';
import { startState, useDataDirectory } from './data-directory';

const SECRET = 's'.repeat(32);
const DAY_MS = 86_400_000;
const data = useDataDirectory();
const sourcesOf = (flags: object = {}) => ({
  flags: { data: data(), clusterSecret: SECRET, ...flags },
});

/** Prepares the certificates as a server does at startup. */
async function open(flags: object = {}, laterMs = 0): Promise<ServerCertificates> {
  const sources = sourcesOf(flags);
  const config = parseServerConfig(sources, systemHost);
  const [keys, random] = [requireKeys(systemFiles, config), seededRandom(1)];
  const state = startState(config, keys.rootKey, random);
  const metadataPeers = [{ nodeId: 'a', zone: 'a', host: 'a', port: 1 }];
  state.change({
    cluster: { clusterId: 'c'.repeat(32), region: 'r', indexGroups: 1, metadataPeers },
  });
  const clock = { ...systemClock, wallMs: () => Date.UTC(2026, 0) + laterMs };
  const certificates = new ServerCertificates({ ...systemHost, clock, config, keys, state });
  await certificates.refresh();
  return certificates;
}

/** Prepares the certificates as at startup, and returns the content of their cache file. */
async function start(flags: object = {}, laterMs = 0): Promise<string> {
  await open(flags, laterMs);
  return readFileSync(join(data(), 'certificates.sealed'), 'utf8');
}

describe('the certificates of a server', () => {
  it('stay available to its roles when the cache file becomes corrupt', async () => {
    const certificates = await open();
    const before = certificates.current;
    writeFileSync(join(data(), 'certificates.sealed'), 'corrupt');
    expect(certificates.current).toEqual(before);
  });

  it('are kept for the next startup, and renewed after a month', async () => {
    const first = await start();
    expect(await start()).toBe(first);
    expect(await start({}, 31 * DAY_MS)).not.toBe(first);
  });

  it.each([3_650, -3_650])('are valid after a startup with a clock %d days off', async (days) => {
    await start();
    await start({}, days * DAY_MS);
    const { caPem, certPem } = adminSettingsOf(sourcesOf(), systemHost)!.tls;
    for (const { validFrom, validTo } of [caPem, certPem].map((pem) => new X509Certificate(pem))) {
      expect(Date.parse(validFrom)).toBeLessThan(Date.UTC(2026, 0));
      expect(Date.parse(validTo)).toBeGreaterThan(Date.UTC(2027, 0));
    }
  });

  it('give a copy of the data directory no identity without the secret', async () => {
    expect(adminSettingsOf(sourcesOf(), systemHost)).toBeNull();
    expect(await start()).not.toContain('PRIVATE KEY');
    expect(String(adminSettingsOf(sourcesOf(), systemHost)?.tls.keyPem)).toContain('PRIVATE KEY');
    const other = sourcesOf({ clusterSecret: 'o'.repeat(32) });
    expect(() => adminSettingsOf(other, systemHost)).toThrow('UNAUTHENTICATED');
    expect(() => clusterSecretOf(other, systemHost)).toThrow('UNAUTHENTICATED');
  });

  it('show only the root credentials with which the gateway has started', async () => {
    await start({ accessKey: 'OWNACCESSKEY' });
    expect(provenCredentialsOf(sourcesOf({ accessKey: 'OWNACCESSKEY' }), systemHost).region).toBe(
      'r',
    );
    expect(() => provenCredentialsOf(sourcesOf(), systemHost)).toThrow('other root credentials');
    expect(adminSettingsOf(sourcesOf(), systemHost)?.isRootAccessKeyUnproven).toBe(true);
    expect(
      adminSettingsOf(sourcesOf({ accessKey: 'OWNACCESSKEY' }), systemHost)
        ?.isRootAccessKeyUnproven,
    ).toBe(false);
    await start({ roles: 'storage' });
    expect(() => provenCredentialsOf(sourcesOf(), systemHost)).toThrow('no gateway');
  });
});
