/** Every package can be imported alone, and its index names what it exports. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { build, stop } from 'esbuild';

import { PACKAGES } from '../../scripts/workspace';

const ROOT = resolve(__dirname, '../..');

/** Lays the packages out in `copy` as `tsc -b` does, but without the time that type checks take. */
async function transpileInto(copy: string): Promise<void> {
  mkdirSync(join(copy, 'node_modules/@azimuth'), { recursive: true });
  symlinkSync(join(ROOT, 'proto'), join(copy, 'proto'));
  for (const name of PACKAGES) {
    const [from, to] = [join(ROOT, 'packages', name), join(copy, 'packages', name)];
    await build({
      absWorkingDir: from,
      entryPoints: ['src/**/*.ts'],
      outbase: 'src',
      outdir: join(to, 'dist'),
      format: 'cjs',
      target: 'node20',
    });
    cpSync(join(from, 'package.json'), join(to, 'package.json'));
    symlinkSync(join(from, 'node_modules'), join(to, 'node_modules'));
    symlinkSync(to, join(copy, 'node_modules/@azimuth', name));
  }
  await stop();
}

describe('imports', () => {
  let copy: string;

  beforeAll(async () => {
    copy = mkdtempSync(join(tmpdir(), 'azimuth-imports-'));
    await transpileInto(copy);
  });

  afterAll(() => rmSync(copy, { recursive: true, force: true }));

  // The order does not matter, because .dependency-cruiser.cjs forbids cycles.
  it('loads each package without the bundle', () => {
    const script = `for (const name of ${JSON.stringify(PACKAGES)}) require('@azimuth/' + name)`;
    const env = { NODE_PATH: join(ROOT, 'node_modules') };
    const options = { cwd: copy, env, stdio: 'pipe' } as const;
    expect(() => execFileSync(process.execPath, ['-e', script], options)).not.toThrow();
  });

  it.each(PACKAGES)('%s offers one entry point', (name) => {
    const manifest = JSON.parse(
      readFileSync(join(ROOT, 'packages', name, 'package.json'), 'utf8'),
    ) as { exports: Record<string, unknown> };
    expect(Object.keys(manifest.exports)).toEqual(['.']);
  });
});
