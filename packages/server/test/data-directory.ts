import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { systemFiles } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { openState, readDirectories } from '../src/open-state';
import type { ServerConfig } from '../src/server-config';
import type { StateFile } from '../src/server-state';
import { planStartup } from '../src/startup-plan';

/** Returns a function that names a directory which is new for each test. */
export function useDataDirectory(): () => string {
  let data = '';
  beforeEach(() => {
    data = mkdtempSync(join(tmpdir(), 'azimuth-data-'));
  });
  afterEach(() => rmSync(data, { recursive: true, force: true }));
  return () => data;
}

/** Creates a file and its directories. */
export function touch(...path: string[]): void {
  mkdirSync(dirname(join(...path)), { recursive: true });
  writeFileSync(join(...path), '');
}

/** Opens `server.json` as the startup of a server without disks does. */
export function startState(config: ServerConfig, rootKey: Buffer, random: Random): StateFile {
  const found = readDirectories(systemFiles, config, { found: [], unread: new Map() });
  return openState({ files: systemFiles, random }, config, planStartup(config, found), rootKey);
}
