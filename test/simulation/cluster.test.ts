import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

const SCRIPT = join(__dirname, '..', '..', 'scripts', 'simulate.ts');

// `npm run simulate` runs many more seeds.
it('whole clusters pass their seeds, and a replay gives the same trace', () => {
  const args = '--seed 1 --seeds 4 --short --twice --jobs 1 --shrink-seconds 0'.split(' ');
  const { stdout, stderr } = spawnSync(process.execPath, ['--import', 'tsx', SCRIPT, ...args], {
    encoding: 'utf8',
  });
  expect(stdout + stderr).toContain('seeds: 4 passed, 0 failed');
});
