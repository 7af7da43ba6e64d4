/** Tests real servers from the release package for a given time. See docs/simulation.md. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { systemRandom } from '@azimuth/common';

import { soak } from '../../packages/simulator/src/soak/soak';
import { VERSION } from '../../scripts/copy-version';
import { packNpmPackages } from '../../scripts/release/npm-packages';
import { wholeNumberOption } from '../options/number-option';

const HELP = `npm run soak -- [options]

  --minutes N      how long clients, operator and faults are active; default 10
  --seed N         gives the same schedule again, but not the same timing; default: a fresh one
  --two-regions    adds replication and failover
  --disasters      also disrupts several zones at once, and restores and recovers the metadata
  --program FILE   an installed \`azimuth\` script; default: pack and install this checkout
  --keep           keeps the logs and the data of a soak that has passed
`;

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', default: false },
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: `${systemRandom.below(2 ** 32)}` },
    'two-regions': { type: 'boolean', default: false },
    disasters: { type: 'boolean', default: false },
    program: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});

/** Packs the program as a release does, and installs it as a user does. Returns its path. */
function installRelease(prefix: string): string {
  const npm = (...args: string[]) => execFileSync('npm', args, { stdio: 'inherit' });
  mkdirSync(prefix);
  npm('run', '--silent', 'bundle');
  packNpmPackages(prefix, '@azimuth/cli');
  const file = join(prefix, `azimuth-cli-${VERSION}.tgz`);
  npm('install', '--prefix', prefix, '--prefer-offline', '--no-audit', '--no-fund', file);
  return join(prefix, 'node_modules/.bin/azimuth');
}

async function main(): Promise<void> {
  const minutes = Number(values.minutes);
  if (!(minutes > 0 && minutes < Infinity))
    throw new RangeError(`--minutes takes a positive number, not "${values.minutes}"`);
  const seed = wholeNumberOption('seed', values.seed, 0);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-soak-'));
  const program = resolve(values.program ?? installRelease(join(directory, 'release')));
  console.log(
    `soak: seed ${seed}, ${minutes} minutes, Node.js ${process.version}, in ${directory}`,
  );
  // The default handlers would skip the exit handler that kills the servers.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(name, () => process.exit(1));
  const { violation, coverage, trend } = await soak({
    seed,
    durationMs: minutes * 60_000,
    regionCount: values['two-regions'] ? 2 : 1,
    staysWithinPromise: !values.disasters,
    program,
    directory,
  });
  const counters = [...coverage].map(([name, count]) => `${name} ${count}`).sort();
  console.log(['', counters.join(', '), '', ...trend, ''].join('\n'));
  if (violation === null) {
    if (!values.keep) rmSync(directory, { recursive: true });
    console.log('soak: ok');
  } else {
    console.log(`${violation.property}: ${violation.rule}\n${violation.detail}`);
    console.log(`soak: FAILED with --seed ${seed}; see ${join(directory, 'timeline.log')}`);
  }
  // After a violation, steps are still waiting for the servers.
  process.exit(violation === null ? 0 : 1);
}

if (values.help) console.log(HELP);
else void main();
