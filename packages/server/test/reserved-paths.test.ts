import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { seededRandom, systemFiles } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { isReservedPath } from '../src/admin-settings';
import { parseServerConfig } from '../src/server-config';
import { freshState, writeState } from '../src/server-state';

const data = mkdtempSync(join(tmpdir(), 'azimuth-reserved-'));

beforeAll(() => {
  const state = freshState(
    parseServerConfig({ flags: { data } }, systemHost),
    null,
    Buffer.alloc(32),
    seededRandom(1),
  );
  writeState(systemFiles, data, { ...state, disks: [{ path: '/mnt/a', diskId: 'a' }] });
});
afterAll(() => rmSync(data, { recursive: true }));

it.each([
  ['server.json.new', true],
  ['certificates.sealed.new/x', true],
  ['metadata/log/x', true],
  ['/mnt/a', true],
  ['/mnt/a/..trail', true],
  ['/mnt/ab', false],
  ['trail', false],
])('%s is reserved for the server: %s', (path, isReserved) => {
  expect(isReservedPath(systemFiles, data, resolve(data, path))).toBe(isReserved);
});
