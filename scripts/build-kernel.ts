/**
 * Compiles each kernel/NAME.ts to WASM and writes it as base64 to src/gen/NAME-wasm.ts of its
 * package. With `--check` it writes nothing, and fails when the
 * checked-in file does not match the source. A checksum in that file, over the source, the
 * compiler and the result, saves the compilation while none of them has changed.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Kernel sources. CRC-64 is separate, because a CPU without SIMD rejects any module with it. */
const SOURCES = [
  'packages/erasure/kernel/kernel.ts',
  'packages/cluster-client/kernel/md5.ts',
  'packages/cluster-client/kernel/crc64.ts',
];
const LINE_CHARACTERS = 96;
const OPTIONS = ['-O3', '--noAssert', '--enable', 'simd', '--runtime', 'stub', '--importMemory'];
const COMPILER_MANIFEST = require.resolve('assemblyscript/package.json');
const CHECKSUM_LINE = /^\/\/ sha256 \w+\n/m;

function compile(source: string): Buffer {
  const scratch = mkdtempSync(path.join(tmpdir(), 'azimuth-kernel-'));
  try {
    const wasmPath = path.join(scratch, 'kernel.wasm');
    const compiler = path.join(path.dirname(COMPILER_MANIFEST), 'bin/asc.js');
    execFileSync(process.execPath, [compiler, source, ...OPTIONS, '-o', wasmPath], {
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    return readFileSync(wasmPath);
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

function render(name: string, wasm: Buffer): string {
  const base64 = wasm.toString('base64');
  const lines: string[] = [];
  for (let at = 0; at < base64.length; at += LINE_CHARACTERS) {
    lines.push(`  '${base64.slice(at, at + LINE_CHARACTERS)}'`);
  }
  return [
    `// Generated from kernel/${name}.ts by \`npm run generate kernel\`. Do not edit.`,
    'export const KERNEL_WASM_BASE64 =',
    `${lines.join(' +\n')};`,
    '',
  ].join('\n');
}

function withChecksum(source: string, generated: string): string {
  const { version } = JSON.parse(readFileSync(COMPILER_MANIFEST, 'utf8')) as { version: string };
  const inputs = JSON.stringify([version, OPTIONS, readFileSync(source, 'utf8'), generated]);
  return `${generated}// sha256 ${createHash('sha256').update(inputs).digest('hex')}\n`;
}

for (const source of SOURCES) {
  const name = path.basename(source, '.ts');
  const target = path.join(source, `../../src/gen/${name}-wasm.ts`);
  if (!process.argv.includes('--check')) {
    writeFileSync(target, withChecksum(source, render(name, compile(source))));
    continue;
  }
  const found = readFileSync(target, 'utf8');
  if (found !== withChecksum(source, found.replace(CHECKSUM_LINE, ''))) {
    console.error(`${target} is stale: run \`npm run generate kernel\``);
    process.exitCode = 1;
  }
}
