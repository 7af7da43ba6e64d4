import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';

import { DirectoryStore } from '../../src/backup/stores/directory-store';

it('takes what is no regular file for a missing object, and does not open it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-store-'));
  try {
    mkdirSync(join(directory, 'chunk-cccccccc-1'));
    expect(await new DirectoryStore(systemFiles, directory).read('chunk-cccccccc-1')).toBeNull();
  } finally {
    rmSync(directory, { recursive: true });
  }
});
