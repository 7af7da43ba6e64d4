/**
 * `test/jest/` replaces parts of Jest. These tests run a second Jest on small files, and check that
 * it still reports every kind of failure, and keeps the files apart.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';

const ROOT = resolve(__dirname, '../..');
const WAIT = 'await new Promise((resolve) => setTimeout(resolve, 20))';

/** For each kind of failure: the body of a test, and what the report must say. */
const FAILURES = {
  assertion: ['expect(1).toBe(2)', /assertion\.test\.ts:2:/],
  count: ['expect.assertions(1)', /Expected one assertion/],
  exception: [`setImmediate(() => { throw new Error('uncaught'); }); ${WAIT}`, /uncaught/],
  rejection: [`void Promise.reject(new Error('unhandled')); ${WAIT}`, /unhandled/],
  source: [
    `require('${ROOT}/packages/common/src').required(null, 'it')`,
    /common\/src\/.*\.ts:\d+/,
  ],
} as const;

/** A test file that fails if it sees global state that an earlier file has changed. */
const UNTIDY = `
  const helper = require('./helper');
  const seen = [helper.isUsed, process.env.UNTIDY, Date.now() === 0, jest.isMockFunction(Math.abs)];
  it('is untidy', () => {
    expect(seen).toEqual([undefined, undefined, false, false]);
    helper.isUsed = true;
    process.env.UNTIDY = 'yes';
    jest.useFakeTimers({ now: 0 });
    jest.spyOn(Math, 'abs');
  });`;

interface FileResult {
  readonly name: string;
  readonly message: string;
  readonly assertionResults: readonly { readonly status: string }[];
}

let directory: string;
let results: readonly FileResult[];

function resultOf(name: string): { statuses?: string[] | undefined; message?: string | undefined } {
  const result = results.find((each) => basename(each.name) === `${name}.test.ts`);
  return {
    statuses: result?.assertionResults.map(({ status }) => status),
    message: result?.message,
  };
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-jest-'));
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text);
  write('jest.config.js', `module.exports = require('${ROOT}/jest.preset.js');`);
  write('helper.ts', '');
  for (const name of ['first', 'second']) write(`${name}.test.ts`, UNTIDY);
  for (const [name, [body]] of Object.entries(FAILURES)) {
    write(`${name}.test.ts`, `\nit('fails', async () => { ${body} });\nit('passes', () => {});`);
  }
  const jest = join(ROOT, 'node_modules/jest/bin/jest.js');
  const args = [jest, '--runInBand', '--json', '--cacheDirectory', join(directory, 'cache')];
  const { stdout } = spawnSync(process.execPath, args, { cwd: directory, encoding: 'utf8' });
  results = (JSON.parse(stdout) as { testResults: FileResult[] }).testResults;
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

it.each(Object.entries(FAILURES))('fails the test that is at fault: %s', (name, [, report]) => {
  expect(resultOf(name)).toEqual({
    statuses: ['failed', 'passed'],
    message: expect.stringMatching(report),
  });
});

it.each(['first', 'second'])('gives the %s file its own helpers, env, timers and spies', (name) => {
  expect(resultOf(name)).toEqual({ statuses: ['passed'], message: '' });
});
