/**
 * Packs the built bundles as npm packages. Each keeps the folders of the checkout, because a bundle
 * finds its neighbours by their paths. None depends on another of ours: we own no name on npm, so
 * an install would fetch a stranger's package.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Metafile } from 'esbuild';

const ROOT = join(__dirname, '../..');
const PLANNER = 'metadata-raft/dist/planner-thread.bundle.js';
/** The bundle of the console's page, by its path in that package. */
const PAGE = 'dist/app/app.js';

interface NpmPackage {
  readonly manifest: Manifest & { readonly name: string };
  /** Path of the package's bundle. Like `files`, it is relative to `packages/`. */
  readonly bundle: string;
  readonly files: readonly string[];
}

const PACKAGES: readonly NpmPackage[] = [
  {
    manifest: { name: '@azimuth/cli', bin: { azimuth: 'packages/cli/bin/azimuth.js' } },
    bundle: 'cli/dist/main.bundle.js',
    files: ['cli/bin'],
  },
  {
    manifest: {
      name: '@azimuth/server',
      main: 'packages/server/dist/start-server.js',
      types: 'packages/server/dist/start-server.d.ts',
    },
    bundle: 'server/dist/server-thread.bundle.js',
    files: ['server/dist/start-server.js', 'server/dist/start-server.d.ts'],
  },
];

type Bundle = Metafile['outputs'][string];
type Manifest = Readonly<Record<string, unknown>>;

const read = (...path: string[]): string => readFileSync(join(ROOT, ...path), 'utf8');
const manifestIn = (...path: string[]) => JSON.parse(read(...path, 'package.json')) as Manifest;
const distinct = (names: readonly string[]): string[] => [...new Set(names)].sort();

/** Writes one `.tgz` for each package, or `only` the named one, into `output`. Needs a build. */
export function packNpmPackages(output: string, only?: string): void {
  const built = JSON.parse(read('dist/bundles.json')) as Metafile['outputs'];
  const { version, description, license, engines } = manifestIn('.');
  for (const { manifest, bundle, files } of PACKAGES) {
    if (manifest.name !== (only ?? manifest.name)) continue;
    const folder = mkdtempSync(join(tmpdir(), 'azimuth-npm-'));
    try {
      const own = [bundle, PLANNER, 'console/dist/app', ...files].map((path) => `packages/${path}`);
      for (const path of ['LICENSE', 'proto', ...own])
        cpSync(join(ROOT, path), join(folder, path), { recursive: true });
      const bundles = [bundle, PLANNER, PAGE].map((name) => built[name]!);
      const dependencies = dependenciesOf(bundles);
      const whole = { ...manifest, version, description, license, engines, dependencies };
      writeFileSync(join(folder, 'package.json'), JSON.stringify(whole, null, 2));
      writeFileSync(join(folder, 'THIRD-PARTY-LICENSES'), licensesOf(bundles));
      execFileSync('npm', ['pack', '--loglevel=error', '--pack-destination', output], {
        cwd: folder,
      });
    } finally {
      rmSync(folder, { recursive: true });
    }
  }
}

/** The libraries that the bundles load, in the versions that were tested. */
function dependenciesOf(bundles: readonly Bundle[]): Manifest {
  const names = bundles
    .flatMap(({ imports }) => imports.filter(({ external }) => external))
    .filter(({ path }) => !isBuiltin(path))
    .map(({ path }) => /^(@[^/]+\/)?[^/]+/.exec(path)![0]);
  return Object.fromEntries(
    distinct(names).map((name) => [name, manifestIn('node_modules', name)['version']]),
  );
}

/** The licence texts of the bundled libraries. Most licences require a copy to include them. */
function licensesOf(bundles: readonly Bundle[]): string {
  const folders = bundles
    .flatMap(({ inputs }) => Object.keys(inputs))
    .flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [])
    .map((path) => join('packages', path.replace(/^(\.\.\/)+/, '../')));
  return distinct(folders)
    .map((folder) => {
      const { name, version, license } = manifestIn(folder);
      const texts = readdirSync(join(ROOT, folder))
        .filter((file) => /^(licen[cs]e|notice)/i.test(file))
        .map((file) => read(folder, file));
      return [`===== ${[name, version, license].join(' ')}`, ...texts].join('\n\n');
    })
    .join('\n\n');
}
