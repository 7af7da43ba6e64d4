import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { requireStrongCredentials, systemRandom } from '@azimuth/common';

import { openRegionState } from '../../src/dev-cluster/dev-state';
import { generateCredentials } from '../../src/dev-cluster/root-credentials';

describe('root credentials (no default secrets)', () => {
  it('are refused when the gateways would refuse them', () => {
    const directory = mkdtempSync(join(tmpdir(), 'azimuth-credentials-'));
    const open = (secretKey: string) =>
      openRegionState(
        directory,
        { shape: {}, credentials: { secretKey }, separatesRoles: false },
        systemRandom,
      );
    try {
      expect(() => open('15 letters long')).toThrow('at least 16 characters');
      expect(() => open('minioadminminioadmin')).toThrow('well known');
      expect(open('16 letters long!')).toMatchObject({ isFormed: false });
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('are strong when generated, and other ones each time', () => {
    const made = Array.from({ length: 20 }, () => generateCredentials(systemRandom));
    for (const { accessKey, secretKey } of made) requireStrongCredentials(accessKey, secretKey);
    expect(new Set(made.map(({ secretKey }) => secretKey)).size).toBe(20);
  });
});
