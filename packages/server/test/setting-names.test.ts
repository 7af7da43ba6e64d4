import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { runServer } from '../src/run-server';
import { checkSettingNames } from '../src/setting-names';

const directory = mkdtempSync(join(tmpdir(), 'azimuth-settings-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(...keys: readonly string[]): string {
  const file = join(directory, 'settings.json');
  writeFileSync(file, JSON.stringify(Object.fromEntries(keys.map((key) => [key, '']))));
  return file;
}

it('refuses a file with misspelled settings, and names them', async () => {
  const file = fileWith('data', 'disk', 'joins');
  await expect(checkSettingNames(systemFiles, { file })).rejects.toThrow(
    /settings.json: disk, joins/,
  );
});

it.each([
  [{ roleSettings: { storage: { scrubPeriod: 1 } } }, /settings.json: scrubPeriod/],
  [{ roleSettings: { disks: {} } }, /roleSettings/],
  [{ data: undefined, nodeId: 'a', roles: ['storage', 'gateway'] }, /a static node has one role/],
])('refuses the settings %j', async (settings, message) => {
  const file = join(directory, 'settings.json');
  writeFileSync(file, JSON.stringify({ data: join(directory, 'data'), ...settings }));
  await expect(runServer({ file }, systemHost)).rejects.toThrow(message);
});

it('takes the settings of all roles', async () => {
  const file = fileWith('join', 'reserveBytes', 'bulkMode', 'httpsPort', 'copiesPerDestinationMax');
  expect(await checkSettingNames(systemFiles, { file })).toEqual([]);
});

it('returns the variables of ours that no role knows', async () => {
  const env = { HOME: '', AZIMUTH_ROOT_KEY: '', AZIMUTH_ROOTKEY: '', AZIMUTH_RESERVE_BYTES: '' };
  expect(await checkSettingNames(systemFiles, { env })).toEqual(['AZIMUTH_ROOTKEY']);
});

it('refuses a bad bucket name before it founds a cluster', async () => {
  const data = join(directory, 'data');
  const sources = { flags: { data }, env: { AZIMUTH_BUCKETS: 'photos,Reports' } };
  await expect(runServer(sources, systemHost)).rejects.toThrow(
    'buckets.1: not a valid bucket name',
  );
  expect(existsSync(data)).toBe(false);
});
