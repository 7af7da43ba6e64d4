import { strict as assert } from 'node:assert';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(__dirname, '../..');
const BUNDLE = 'packages/cli/dist/main.bundle.js';
const SHARED = [
  'package.json',
  'node_modules',
  'proto',
  'packages/console',
  'packages/metadata-raft',
];

/**
 * Makes a copy of the built program in which one constant has another value, such as
 * `APPLY_VERSION`. Returns the path of its command. `directory` must be new.
 */
export function otherBuild(
  directory: string,
  constant: string,
  change: (value: number) => number,
): string {
  const source = readFileSync(join(ROOT, BUNDLE), 'utf8');
  const changed = source.replace(new RegExp(`(?<=\\b${constant}=\\s*)\\d+`), (value) =>
    String(change(Number(value))),
  );
  assert(changed !== source, `the bundle has no constant ${constant}`);
  mkdirSync(join(directory, BUNDLE, '..'), { recursive: true });
  writeFileSync(join(directory, BUNDLE), changed);
  cpSync(join(ROOT, 'packages/cli/bin'), join(directory, 'packages/cli/bin'), { recursive: true });
  for (const path of SHARED) symlinkSync(join(ROOT, path), join(directory, path));
  return join(directory, 'packages/cli/bin/azimuth.js');
}
