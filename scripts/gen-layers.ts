/**
 * Draws the layers in packages/README.md, and says in the README of each package what it may
 * import. The sources are `layers.json` and the manifests, from which dependency-cruiser gets its
 * rules too.
 *
 * Usage: npm run generate layers -- [--check]
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { LAYERS } from './workspace';

const SCOPE = '@azimuth/';
const { values } = parseArgs({ options: { check: { type: 'boolean', default: false } } });
const pathOf = (file: string): string => resolve(__dirname, '..', file);
const read = (file: string): string => readFileSync(pathOf(file), 'utf8');
const layers = Object.entries(LAYERS);

function importsOf(name: string): readonly string[] {
  const manifest = JSON.parse(read(`packages/${name}/package.json`)) as { dependencies?: object };
  return Object.keys(manifest.dependencies ?? {})
    .filter((dependency) => dependency.startsWith(SCOPE))
    .map((dependency) => dependency.slice(SCOPE.length));
}

function reaches(from: string, to: string): boolean {
  return importsOf(from).some((next) => next === to || reaches(next, to));
}

/** The packages that `name` imports, without those that it also imports transitively. */
function arrowsOf(name: string): readonly string[] {
  const imports = importsOf(name);
  const direct = imports.filter((to) => !imports.some((other) => reaches(other, to)));
  return direct.length === 0 ? [] : [`  ${name} --> ${direct.join(' & ')}`];
}

function replace(file: string, generated: RegExp, text: string): void {
  const before = read(file);
  const after = before.replace(generated, text);
  if (!values.check) writeFileSync(pathOf(file), after);
  else if (after !== before || !generated.test(before)) {
    process.stderr.write(`${file} is stale; run: npm run generate layers\n`);
    process.exitCode = 1;
  }
}

const diagram = [
  '```mermaid',
  'flowchart TD',
  ...layers
    .toReversed()
    .map(
      ([layer, names], n) => [`  subgraph L${n}[${layer}]`, ...names].join('\n    ') + '\n  end',
    ),
  ...layers.flatMap(([, names]) => names.flatMap(arrowsOf)),
  '```',
];
replace('packages/README.md', /```mermaid[^]*?```/, diagram.join('\n'));
for (const [layer, names] of layers) {
  for (const name of names) {
    const imports = importsOf(name).map((each) => `\`${each}\``);
    const text = `Layer: ${layer}. It may import ${imports.join(', ') || 'no other package'}.`;
    replace(`packages/${name}/README.md`, /^Layer: .*$/m, text);
  }
}
