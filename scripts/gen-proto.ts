/**
 * Generates the TypeScript types of `proto/` in `packages/rpc/src/gen` with
 * `proto-loader-gen-types`. The result is checked in. `test/repo/generated.test.ts` verifies that
 * it is current.
 *
 * Usage: npm run generate proto [-- --out DIR]
 */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

const root = resolve(__dirname, '..');
const { values } = parseArgs({ options: { out: { type: 'string' } } });
const out = resolve(root, values.out ?? 'packages/rpc/src/gen');
const names = ['metadata', 'raft', 'storage'];
const protos = names.map((name) => `azimuth/${name}/v1/${name}.proto`);

rmSync(out, { recursive: true, force: true });
execFileSync(
  process.execPath,
  [
    join(root, 'node_modules/@grpc/proto-loader/build/bin/proto-loader-gen-types.js'),
    '--longs=Number',
    '--enums=String',
    '--defaults',
    '--keepCase=false',
    '--grpcLib=@grpc/grpc-js',
    '--includeDirs=proto',
    `--outDir=${out}`,
    ...protos,
  ],
  { stdio: 'inherit', cwd: root },
);

// These files describe the result of `loadPackageDefinition`, which packages/rpc does not call.
for (const name of names) rmSync(join(out, `${name}.ts`));
