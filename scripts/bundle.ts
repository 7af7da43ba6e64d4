/**
 * Joins the program and its libraries into one file. Node needs a second to load them as 1,500
 * files, and in one scope a call between packages needs no getter.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { buildSync } from 'esbuild';

/** These modules find their binaries by their own path. */
const NATIVE = ['@node-rs/crc32', 'level', 'koffi', 'msgpackr-extract', 'reed-solomon-erasure'];
/** Most servers never load these, so they should not parse them either. */
const RARELY_USED = [
  '@aws-sdk/*',
  '@smithy/*',
  '@nats-io/*',
  '@platformatic/kafka',
  '@redis/client',
  'amqplib',
  'hyparquet-writer',
];

const PACKAGES = join(__dirname, '..', 'packages');

// V8 would take the old bytecode for a new bundle of the same length.
rmSync(join(PACKAGES, 'cli/dist/main.bundle.js.bytecode'), { force: true });
const program = buildSync({
  absWorkingDir: PACKAGES,
  // Each bundle lies in a `dist/`, so that paths from `__dirname` stay correct.
  entryPoints: {
    'cli/dist/main.bundle': './cli/src/main.ts',
    'metadata-raft/dist/planner-thread.bundle':
      './metadata-raft/src/server/control/planner-thread.ts',
    'server/dist/server-thread.bundle': './server/src/server-thread.ts',
  },
  outdir: '.',
  bundle: true,
  platform: 'node',
  target: 'node20',
  // A script from bytecode cannot call `import()`. `require` loads ES modules too.
  supported: { 'dynamic-import': false },
  conditions: ['source'],
  external: [...NATIVE, ...RARELY_USED],
  // Names stay, for stack traces and profiles. Without comments the text is ASCII, which V8 keeps in
  // half the memory.
  minifyWhitespace: true,
  legalComments: 'linked',
  lineLimit: 200,
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
});

// The page of the console, with all that it needs. A gateway sends these files as they are.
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
// The release takes from this list what its npm packages contain, and what they must install.
mkdirSync(join(PACKAGES, '../dist'), { recursive: true });
writeFileSync(
  join(PACKAGES, '../dist/bundles.json'),
  JSON.stringify({ ...program.metafile.outputs, ...page.metafile.outputs }),
);
execFileSync(process.execPath, [join(PACKAGES, 'cli/bin/bundle.js'), '--help']);
