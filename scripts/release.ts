/** Builds all files of a release. It publishes nothing. See docs/releasing.md. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { namedChoices } from '../test/options/named-choices';
import { VERSION } from './copy-version';
import { packNpmPackages } from './release/npm-packages';

const HELP = `npm run release -- [options]

  --out DIR     a new or empty directory; default dist/release
  --skip LIST   parts to leave out: npm, deb (needs dpkg-deb), image (buildah), chart (helm)
`;
const ROOT = join(__dirname, '..');

interface Part {
  readonly name: string;
  readonly tool: string;
  build(output: string): void;
}

function run(program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd: ROOT, stdio: 'inherit' });
}

const PARTS: readonly Part[] = [
  { name: 'npm', tool: 'npm', build: packNpmPackages },
  { name: 'deb', tool: 'dpkg-deb', build: (output) => run('scripts/build-deb.sh', output) },
  {
    name: 'image',
    tool: 'buildah',
    build(output) {
      // Without a host, Docker would look for the name on Docker Hub.
      const name = `localhost/azimuth:${VERSION}`;
      const file = join(output, `azimuth-image-${VERSION}-${process.arch}.tar`);
      run('buildah', 'build', '--network=host', '--file=deploy/Dockerfile', `--tag=${name}`, '.');
      run('buildah', 'push', name, `docker-archive:${file}:${name}`);
    },
  },
  {
    name: 'chart',
    tool: 'helm',
    build: (output) => run('helm', 'package', 'deploy/helm/azimuth', '--destination', output),
  },
];

function refuse(reason: string): never {
  console.error(reason);
  process.exit(1);
}

function release(output: string, skip: readonly string[]): void {
  const skipped = skip.flatMap((name) => namedChoices('skip', name, PARTS));
  const parts = PARTS.filter((part) => !skipped.includes(part));
  const missing = parts
    .filter(({ tool }) => spawnSync(tool, ['--help']).error !== undefined)
    .map(({ name, tool }) => `${tool} is missing: install it, or pass --skip ${name}`);
  if (missing.length > 0) refuse(missing.join('\n'));
  if (existsSync(output) && readdirSync(output).length > 0)
    refuse(`${output} is not empty: remove it, or pass another --out`);

  run('npm', 'run', '--silent', 'version', '--', '--check');
  run('npm', 'run', 'build');
  mkdirSync(output, { recursive: true });
  for (const part of parts) part.build(output);
  const sbom = execFileSync(join(ROOT, 'scripts/sbom.sh'), { maxBuffer: Infinity });
  writeFileSync(join(output, `azimuth-${VERSION}.cdx.json`), sbom);

  // The checksums come last, so a release that has them is complete.
  const sums = readdirSync(output).map((name) => {
    const hash = createHash('sha256').update(readFileSync(join(output, name)));
    return `${hash.digest('hex')}  ${name}\n`;
  });
  writeFileSync(join(output, 'SHA256SUMS'), sums.join(''));
  console.log(`\n${output}:\n${sums.join('')}`);
  for (const { name } of skipped) console.log(`skipped: ${name}`);
}

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', default: false },
    out: { type: 'string', default: join(ROOT, 'dist/release') },
    skip: { type: 'string', multiple: true, default: [] },
  },
});
if (values.help) console.log(HELP);
else
  release(
    resolve(values.out),
    values.skip.flatMap((list) => list.split(',')),
  );
