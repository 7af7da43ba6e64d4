import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';

import { markStateClosed, takeStateClosed } from '../src/integrity/closed-state';

describe('the mark of state that was closed', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-closed-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it('holds for one start: who is killed after it has not closed anything', () => {
    expect(takeStateClosed(systemFiles, directory)).toBe(false);
    markStateClosed(systemFiles, directory);
    expect(takeStateClosed(systemFiles, directory)).toBe(true);
    expect(takeStateClosed(systemFiles, directory)).toBe(false);
  });

  it('is absent where there is no directory yet', () => {
    expect(takeStateClosed(systemFiles, join(directory, 'new'))).toBe(false);
  });
});
