import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { parse } from 'yaml';

const read = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8');
const matches = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1]!);

/** Tools, and benchmarks, whose figures are never asserted. Any other script is a suite. */
const NO_SUITE = /^(start|test|bundle|release|version|format|formats:.*|build:.*|.*:gen|bench.*)$/;

const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
const nightly = JSON.stringify(parse(read('.github/workflows/nightly.yml')));
const run = [
  ...matches(nightly + read('.ci/run'), /npm run ([\w:-]+)/g),
  // CI runs the static steps of `verify`, and its tests through `npm test`.
  ...matches(read('scripts/verify.ts'), /'([\w:-]+)'/g).filter((name) => name in scripts),
];

it('runs every suite at each landing or at night, and none that does not exist', () => {
  const suites = Object.keys(scripts).filter((name) => !NO_SUITE.test(name));
  expect(new Set(run)).toEqual(new Set(suites));
});

it('runs every Jest project', () => {
  const words = run.flatMap((name) => scripts[name]?.split(' '));
  const projects = matches(read('jest.config.js'), /project\('([\w-]+)'/g);
  expect(projects).toContain('chaos-long');
  expect(projects.filter((name) => !words.includes(name))).toEqual([]);
});

it('soaks on the Node.js that the image ships', () => {
  const [major] = matches(read('deploy/Dockerfile'), /library\/node:(\d+)/g);
  expect(matches(nightly, /"node-version":(\d+)/g)).toEqual([major]);
  expect(matches(read('.ci/run'), /node@(\d+)/g)).toEqual([major]);
});
