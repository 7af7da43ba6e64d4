import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { parse } from 'yaml';

import { TASKS } from '../../scripts/tasks';

const read = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8');
const matches = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1]!);

const nightly = JSON.stringify(parse(read('.github/workflows/nightly.yml')));

it('runs every suite in CI or at night, and none that does not exist', () => {
  const inNpmTest = matches(read('scripts/with-setup.js'), /projects: \[(.*?)\]/g).join();
  const run = [
    ...matches(nightly + read('.ci/run'), /npm run suite ([\w-]+)/g),
    ...matches(inNpmTest, /'([\w-]+)'/g),
  ];
  expect(new Set(run)).toEqual(new Set(Object.keys(TASKS.suite)));
});

it('has a suite for every Jest project', () => {
  const projects = matches(read('jest.config.js'), /project\('([\w-]+)'/g);
  expect(projects).toContain('chaos-long');
  expect(projects.filter((name) => !(name in TASKS.suite))).toEqual([]);
});

it('soaks on the Node.js that the image ships', () => {
  const [major] = matches(read('deploy/Dockerfile'), /library\/node:(\d+)/g);
  expect(matches(nightly, /"node-version":(\d+)/g)).toEqual([major]);
  expect(matches(read('.ci/run'), /node@(\d+)/g)).toEqual([major]);
});
