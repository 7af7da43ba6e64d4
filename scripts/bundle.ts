/**
 * Joins the program and its libraries into one file. Node needs a second to load them as 1,500
 * files, and in one scope a call between packages needs no getter.
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { buildSync } from 'esbuild';

import { NODE_BUNDLE } from './bundle-options';

const PACKAGES = join(__dirname, '..', 'packages');

// V8 would accept the stale bytecode cache for a new bundle of the same length.
rmSync(join(PACKAGES, 'cli/dist/main.bundle.js.bytecode'), { force: true });
const program = buildSync({
  absWorkingDir: PACKAGES,
  // Each bundle lies in a `dist/`, so that paths from `__dirname` stay correct.
  entryPoints: {
    'cli/dist/main.bundle': './cli/src/main.ts',
    'metadata-raft/dist/planner-thread.bundle': './metadata-raft/src/adapters/planner-thread.ts',
    'server/dist/server-thread.bundle': './server/src/server-thread.ts',
  },
  outdir: '.',
  ...NODE_BUNDLE,
  // Names stay, for stack traces and profiles. Without comments the text is ASCII, which V8 keeps
  // in half the memory.
  minifyWhitespace: true,
  legalComments: 'linked',
  lineLimit: 200,
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
});

// Bundles the console's web app, which gateways serve as static files.
const page = buildSync({
  absWorkingDir: join(PACKAGES, 'console'),
  entryPoints: { app: './app/main.tsx', icon: './app/icon.svg' },
  loader: { '.svg': 'copy' },
  outdir: 'dist/app',
  bundle: true,
  minify: true,
  target: 'es2022',
  write: false,
  metafile: true,
});
for (const { path, contents } of page.outputFiles) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.gz`, gzipSync(contents));
}
// The release script derives the contents and dependencies of its npm packages from this output.
mkdirSync(join(PACKAGES, '../dist'), { recursive: true });
writeFileSync(
  join(PACKAGES, '../dist/bundles.json'),
  JSON.stringify({ ...program.metafile.outputs, ...page.metafile.outputs }),
);

const RECORDER = join(PACKAGES, 'cli/bin/bundle.js');
execFileSync(process.execPath, [RECORDER, '--help']);
// Adds the bytecode of a server's startup. If this run fails, servers only start more slowly.
const data = mkdtempSync(join(tmpdir(), 'azimuth-bytecode-'));
const flags = `--host 127.0.0.1 --port ${randomInt(4_000, 5_000)} --workers 1 --exit-with-parent`;
const server = spawn(process.execPath, [RECORDER, 'server', '--data', data, ...flags.split(' ')], {
  env: {},
  stdio: ['pipe', 'ignore', 'pipe'],
  timeout: 30_000,
});
// The server prints its endpoint once all roles are running.
server.stderr.once('data', () => server.stdin.destroy());
server.once('exit', () => rmSync(data, { recursive: true }));
