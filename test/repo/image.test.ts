import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

import { build, stop } from 'esbuild';

const ROOT = resolve(__dirname, '../..');

afterAll(stop);

it('gives the build of the image all files that the bundler imports', async () => {
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['scripts/bundle.ts'],
    bundle: true,
    packages: 'external',
    platform: 'node',
    metafile: true,
    write: false,
  });
  const context = readFileSync(resolve(ROOT, '.dockerignore'), 'utf8').split('\n');
  const missing = Object.keys(metafile.inputs).filter((path) => !context.includes(`!${path}`));
  expect(missing).toEqual([]);
});
