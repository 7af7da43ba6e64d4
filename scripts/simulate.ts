/** Bundles the simulator from the current sources, and runs it. `--help` lists the options. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { build } from 'esbuild';
import type { Plugin } from 'esbuild';

import { NODE_BUNDLE } from './bundle-options';

const PACKAGE = join(__dirname, '..', 'packages', 'simulator');
const BUNDLE = join(PACKAGE, 'dist', 'simulate.bundle.js');
/** Makes glibc keep freed buffers, on huge pages, because page faults are expensive. */
const GLIBC_TUNABLES = Object.entries({
  hugetlb: 1,
  mmap_threshold: 2 ** 25,
  top_pad: 2 ** 26,
  trim_threshold: 2 ** 30,
})
  .map(([name, value]) => `glibc.malloc.${name}=${value}`)
  .join(':');

/** Replaces the two adapters that are not part of the Host: docs/decisions/0045-one-host.md. */
const deterministicAdapters: Plugin = {
  name: 'deterministic-adapters',
  setup(bundler) {
    bundler.onResolve({ filter: /^\..*\/(gzip|secure-bytes)$/ }, ({ path }) => ({
      path: join(PACKAGE, 'src', 'host', 'linked', `${basename(path)}.ts`),
    }));
  },
};

async function main(): Promise<void> {
  const { outputFiles } = await build({
    ...NODE_BUNDLE,
    entryPoints: [join(PACKAGE, 'src', 'simulation', 'main.ts')],
    plugins: [deterministicAdapters],
    write: false,
  });
  // The bundle is replaced atomically, because another run may be loading it.
  mkdirSync(dirname(BUNDLE), { recursive: true });
  writeFileSync(`${BUNDLE}.${process.pid}`, outputFiles[0]!.contents);
  renameSync(`${BUNDLE}.${process.pid}`, BUNDLE);
  const { status } = spawnSync(process.execPath, [BUNDLE, ...process.argv.slice(2)], {
    stdio: 'inherit',
    env: { GLIBC_TUNABLES, ...process.env },
  });
  process.exitCode = status ?? 1;
}

void main();
