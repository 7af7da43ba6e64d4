import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { TASKS } from '../../scripts/tasks';
import { containsName, namedChoices } from '../options/named-choices';

const ROOT = join(__dirname, '../..');
const TIMEOUT_MS = 120_000;
const CHOICES = [{ name: 'put' }, { name: 'repair' }, { name: 'partial repair' }];

describe('what an option picks by name', () => {
  it('is all of it without the option, and what it says with it', () => {
    expect(namedChoices('story', undefined, CHOICES)).toBe(CHOICES);
    expect(namedChoices('story', 'repair', CHOICES)).toEqual([{ name: 'repair' }]);
    expect(namedChoices('story', 'repair', CHOICES, containsName)).toHaveLength(2);
  });

  it.each(['', 'Put', 'restripe'])('is never nothing: %j is refused with the choices', (text) => {
    expect(() => namedChoices('story', text, CHOICES)).toThrow(
      /--story ".*" picks none of these:\n {2}put\n {2}repair\n {2}partial repair\n/,
    );
  });
});

describe('a run of nothing is not a success', () => {
  it.each([
    ['test/fuzz/run.ts', '--target', 'policy'],
    ['test/mutants/run.ts', '--only', 'vote'],
    ['test/simulation/durability/run.ts', '--layout', '4+2'],
  ])(
    '%s %s',
    (script, option, known) => {
      const { status, stderr } = spawnSync(
        process.execPath,
        ['--conditions=source', '--require', 'tsx/cjs', script, option, 'no-such-thing'],
        { cwd: ROOT, encoding: 'utf8', timeout: TIMEOUT_MS },
      );
      expect(stderr).toContain(`${option} "no-such-thing" picks none of these`);
      expect(stderr).toContain(known);
      expect(status).toBe(1);
    },
    TIMEOUT_MS,
  );
});

describe('npm scripts', () => {
  it('run only files that exist', () => {
    const words = Object.values(TASKS).flatMap((tasks) =>
      Object.values(tasks).flatMap(({ command }) => command),
    );
    const paths = words.filter((word) => word.endsWith('.ts'));
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it('exist wherever a page or a comment names one', () => {
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
      scripts: object;
    };
    const known = [
      ...Object.keys(scripts),
      ...Object.entries(TASKS).flatMap(([kind, tasks]) =>
        Object.keys(tasks).map((name) => `${kind} ${name}`),
      ),
    ].map((name) => `npm run ${name}`);
    const pattern = `npm run ((${Object.keys(TASKS).join('|')}) )?[a-z][a-z0-9:-]*[a-z0-9]`;
    const { stdout } = spawnSync('git', ['grep', '-ohE', pattern], { cwd: ROOT, encoding: 'utf8' });
    const named = stdout.trim().split('\n');
    expect(named.filter((line) => !known.includes(line))).toEqual([]);
  });
});
