import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { environmentName, systemFiles } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { ROLES } from '../src/roles';
import { runServer } from '../src/run-server';
import { parseServerConfig } from '../src/server-config';
import { freshState, writeState } from '../src/server-state';
import { explainSettings } from '../src/settings/explain-settings';
import { bootstrapWarnings, inputsOf, resolveSettings } from '../src/settings/resolve-settings';
import { loadSchema } from '../src/settings/settings-schema';

const directory = mkdtempSync(join(tmpdir(), 'azimuth-settings-'));
const data = join(directory, 'data');
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(settings: object): string {
  const file = join(directory, 'settings.json');
  writeFileSync(file, JSON.stringify({ data, ...settings }));
  return file;
}

async function explain(file: object, others: ConfigSources = {}) {
  const sources = { file: fileWith(file), ...others };
  const { settings, warnings } = await explainSettings(sources, systemHost);
  return {
    values: Object.fromEntries(settings.map(({ name, value, origin }) => [name, [value, origin]])),
    warnings: warnings.map(({ kind, setting }) => `${kind} ${setting}`),
  };
}

function resolve(settings: object) {
  const sources = { file: fileWith(settings) };
  return resolveSettings(sources, systemFiles, ROLES, parseServerConfig(sources, systemHost));
}

it.each([
  [{ disk: '', joins: '' }, /settings.json: disk, joins/],
  [{ storage: { scrubPeriod: 1 } }, /settings.json: storage.scrubPeriod/],
  [{ storage: { httpsPort: 1 } }, /settings.json: storage.httpsPort/],
  [{ storage: 1 }, /settings.json: storage/],
  [{ metadata: { whenEmpty: 'bootstrap' } }, /metadata.whenEmpty: the server derives it/],
  [{ metadata: { scrubPeriodMs: 1 } }, /metadata.scrubPeriodMs: Too small/],
  [{ storage: { diskSharers: {} } }, /storage.diskSharers: this role does not use it/],
  [{ storage: { bulkMode: 'secure' } }, /storage.bulkMode: all roles need the same value/],
  [{ profile: '2+1', metadata: { erasureProfile: { k: 4, m: 2 } } }, /erasureProfile differ/],
  [{ httpsPort: 9443 }, /httpsPort needs httpsCertificate/],
  [{ gateway: { consolePort: 9001 } }, /consolePort and the metadata role both use port 9001/],
  [{ websitePort: 9000 }, /websitePort and gateway.httpPort both use/],
  [{ secretKey: 'short' }, /secretKey: at least/],
  [{ buckets: 'photos,Reports' }, /buckets.1: not a valid bucket name/],
  [{ data: undefined, nodeId: 'a', roles: ['storage', 'gateway'] }, /a static node has one role/],
])('rejects %j before it writes anything', async (settings, message) => {
  await expect(runServer({ file: fileWith(settings) }, systemHost)).rejects.toThrow(message);
  await expect(explain(settings)).rejects.toThrow(message);
  expect(existsSync(data)).toBe(false);
});

it.each(['AZIMUTH_STORAGE_BULK_MODE', 'AZIMUTH_STORAGE_RPC_PORT'])('rejects %s', async (name) => {
  await expect(explain({}, { env: { [name]: '5' } })).rejects.toThrow(name);
});

it('shows no default in place of what an existing cluster has fixed', async () => {
  const config = parseServerConfig({ flags: { data: directory } }, systemHost);
  const metadataPeers = [{ nodeId: 'a', zone: 'a', host: 'a', port: 1 }];
  const cluster = { clusterId: '0'.repeat(32), region: 'eu', indexGroups: 1, metadataPeers };
  const state = freshState(config, null, Buffer.alloc(32), systemHost.random);
  writeState(systemFiles, directory, { ...state, cluster });
  expect((await explain({ data: directory })).values).toMatchObject({
    region: ['eu', 'data directory'],
    'metadata.erasureProfile': ['(unknown offline)', 'cluster'],
  });
  await expect(explain({ data: directory, zone: 'b' })).rejects.toThrow('the zone a, not b');
});

it.each([
  [{}, {}, [2, 'file']],
  [{ AZIMUTH_DRAIN_MS: '3' }, {}, [3, 'environment']],
  [{ AZIMUTH_DRAIN_MS: '3', AZIMUTH_GATEWAY_DRAIN_MS: '4' }, {}, [4, 'environment']],
  [{ AZIMUTH_GATEWAY_DRAIN_MS: '4' }, { drainMs: 5 }, [5, 'flag']],
])('ranks by source, and then prefers the section: %j %j', async (env, flags, expected) => {
  const { values } = await explain({ drainMs: 1, gateway: { drainMs: 2 } }, { env, flags });
  expect(values['gateway.drainMs']).toEqual(expected);
});

it('gives a section to its role alone, and no default as if it were given', async () => {
  const settings = await resolve({ storage: { scrubPeriodMs: 500 }, gateway: { consolePort: 80 } });
  expect(inputsOf(settings, 'storage')).toEqual({ scrubPeriodMs: 500 });
  expect(inputsOf(settings, 'metadata')).not.toHaveProperty('scrubPeriodMs');
  expect(inputsOf(settings, 'gateway')).toEqual({ httpPort: 9000, consolePort: 80 });
});

it('keeps the settings of a replica whose server has lost the metadata role', async () => {
  const sources = { file: fileWith({ roles: 'storage', reserveBytes: 1 }) };
  const config = parseServerConfig(sources, systemHost);
  const settings = await resolveSettings(sources, systemFiles, config.roles, config);
  expect(inputsOf(settings, 'metadata')).toMatchObject({ reserveBytes: 1 });
});

it('keeps the meaning of the names of 1.0', async () => {
  const { values } = await explain({ scrubPeriodMs: 500, consolePort: 80 });
  expect(values).toMatchObject({
    'metadata.scrubPeriodMs': [500, 'file'],
    'storage.scrubPeriodMs': [500, 'file'],
    'gateway.consolePort': [9005, 'default'],
  });
});

it.each([
  [{ join: 'a', reserveBytes: 1, bulkMode: 'secure', copiesPerDestinationMax: 1 }, []],
  [{ region: 'eu', profile: '4+2', lameDuckMs: 5000, websitePort: 80, logLevel: 'warn' }, []],
  [{ repairOperationsPerSecond: 5 }, ['ambiguous repairOperationsPerSecond']],
  [{ repairOperationsPerSecond: 5, httpsPort: 'none', roles: 'storage' }, []],
  [{ consolePort: 'any', diskPaths: 7 }, ['ignored consolePort', 'ignored diskPaths']],
  [{ websitePort: 9001, roles: 'gateway' }, []],
  [{ reserveBytes: -1 }, ['invalid metadata.reserveBytes']],
  [{ garbageGraceMs: 0, leavingAgeMinMs: 1e9 }, ['unsafe curator.garbageGraceMs']],
  [{ oidcLoopbackHttp: true, tellsLogPositions: false }, ['unsafe gateway.oidcLoopbackHttp']],
  [{ lifecycleDaySeconds: 1 }, ['unsafe metadata.lifecycleDaySeconds']],
  [{ bulkMode: 'insecure-plain', roles: 'storage' }, ['unsafe storage.bulkMode']],
])('accepts %j with the warnings %j', async (settings, warnings) => {
  expect(await explain(settings)).toMatchObject({ warnings });
});

it('only warns of variables that set nothing, such as those of a Kubernetes Service', async () => {
  const env = { HOME: '', AZIMUTH_ROOTKEY: '', AZIMUTH_CONSOLE_PORT: 'tcp://10.0.0.1:9005' };
  const { warnings } = await explain({}, { env: { ...env, AZIMUTH_RESERVE_BYTES: '1' } });
  expect(warnings).toEqual(['ignored AZIMUTH_ROOTKEY', 'ignored AZIMUTH_CONSOLE_PORT']);
});

it.each([
  [{}, []],
  [{ region: 'eu', profile: '4+2', inlineBytesMax: 0 }, []],
  [{ region: 'us', profile: '2+1' }, ['region', 'profile']],
  [{ metadata: { inlineBytesMax: 1 } }, ['metadata.inlineBytesMax']],
])('warns when the cluster has other bootstrap settings than %j', async (given, names) => {
  const cluster = { region: 'eu', erasureProfile: { k: 4, m: 2 }, inlineBytesMax: 0 };
  const warnings = bootstrapWarnings(await resolve(given), cluster);
  expect(warnings.map(({ setting }) => setting)).toEqual(names);
});

it('reads the file once, so that an edit cannot apply to half of the settings', async () => {
  const file = fileWith({ port: 7000 });
  const readFileSync = jest.fn((path: string) => systemFiles.readFileSync(path));
  await explainSettings({ file }, { ...systemHost, files: { ...systemFiles, readFileSync } });
  expect(readFileSync.mock.calls.filter(([path]) => path === file)).toHaveLength(1);
});

it('says how to show the settings of listed nodes', async () => {
  await expect(explain({ nodes: [] })).rejects.toThrow('--roles ROLE --config FILE');
});

it('lets a static node set what a server manages', async () => {
  const node = { clusterId: '0'.repeat(32), nodeId: 'a', zone: 'a' };
  const metadataPeers = [{ ...node, host: 'a', port: 1 }];
  const file = { ...node, metadataPeers, data: undefined, diskPaths: '/a', rpcPort: 7, join: 'b' };
  expect(await explain(file, { flags: { roles: ['storage'], data: null } })).toMatchObject({
    values: { 'storage.rpcPort': [7, 'file'] },
    warnings: ['ignored join'],
  });
});

it('shows no secret', async () => {
  const secret = Buffer.from('thirty-two bytes that are secret').toString('base64');
  const url = 'https://example.test';
  const shown = await explain({
    clusterSecret: secret,
    rootKey: secret,
    secretKey: secret,
    keyServer: { driver: 'vault', url, token: secret },
    consoleOidc: { issuer: url, clientId: 'a', clientSecret: secret, roleArn: 'arn:aws:iam::' },
  });
  expect(JSON.stringify(shown)).not.toContain(secret);
  expect(shown.values['rootKey']).toEqual(['(redacted)', 'file']);
});

it('gives no two names the same variable', async () => {
  const names = new Set((await loadSchema()).flatMap(({ name, key }) => [name, key]));
  expect(new Set([...names].map(environmentName)).size).toBe(names.size);
});
