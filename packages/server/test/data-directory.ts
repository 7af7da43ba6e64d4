import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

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
