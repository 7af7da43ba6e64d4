/**
 * Tests the tests: inserts one known fault after the other into a copy of the sources, and reports
 * whether the expected test suites fail.
 *
 * Usage: npm run suite mutants -- [--only TEXT] [--from NUMBER] [--to NUMBER] [--check]
 *   [--results FILE] [--table]
 *
 * Exits with 1 when no suite notices a fault. `--check` also runs the failing suite without the
 * fault, because a suite that always fails proves nothing. `--results` keeps the results of all
 * runs in a JSON file. `--table` prints them as a Markdown table.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { PACKAGES } from '../../scripts/workspace';
import { containsName, namedChoices } from '../options/named-choices';
import { wholeNumberOption } from '../options/number-option';
import { MUTANTS } from './all-mutants';
import type { Mutant, Suite } from './mutant';

const ROOT = process.cwd();
const COPIED = ['proto', 'test', 'scripts', 'jest.config.js', 'jest.preset.js', 'package.json'];
const TIMEOUT_MS = 400_000;

interface Result {
  readonly commit: string;
  /** The suite that failed; null when no suite noticed the fault. */
  readonly caughtBy: string | null;
  readonly firstFailure: string;
  readonly seconds: number;
}

/**
 * Copies the workspace without build output, and links the packages to each other inside the copy.
 */
function makeCopy(directory: string): void {
  for (const path of COPIED) cpSync(join(ROOT, path), join(directory, path), { recursive: true });
  const modules = join(directory, 'node_modules');
  mkdirSync(join(modules, '@azimuth'), { recursive: true });
  for (const name of readdirSync(join(ROOT, 'node_modules'))) {
    if (name !== '@azimuth') symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
  }
  for (const name of PACKAGES) {
    for (const part of ['src', 'test', 'kernel', 'package.json', 'node_modules']) {
      const source = join(ROOT, 'packages', name, part);
      const target = join(directory, 'packages', name, part);
      if (existsSync(source)) cpSync(source, target, { recursive: true, verbatimSymlinks: true });
    }
    symlinkSync(join(directory, 'packages', name), join(modules, '@azimuth', name));
  }
}

function run(
  directory: string,
  { args, timeoutMs = TIMEOUT_MS }: Suite,
): { readonly isFailed: boolean; readonly isEnded: boolean; readonly text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: directory,
    encoding: 'utf8',
    timeout: timeoutMs,
    maxBuffer: 256 * 1024 * 1024,
  });
  const isEnded = status !== null;
  // A suite that exceeds the time limit has not noticed the fault.
  return { isFailed: isEnded && status !== 0, isEnded, text: `${stdout}${stderr}` };
}

/** Finds the name of the failed test, seed or schedule in the output. */
function firstFailure(text: string): string {
  const [, cluster, rule] = /^(seed \d+) .*\) FAILED (.*)/m.exec(text) ?? [];
  if (cluster !== undefined) return `${cluster}, ${rule ?? ''}`;
  const test = /^ +✕ (.*?)( \(\d+ m?s\))?$/m.exec(text)?.[1] ?? /● (.*)/.exec(text)?.[1];
  const seed = /^(seed=\d+)/m.exec(text)?.[1];
  const schedule = /^([a-z-]+ \{"[^}]*\}.*?) · replay/m.exec(text)?.[1];
  const property = /^(.*), after$/m.exec(text)?.[1];
  return test ?? seed ?? schedule ?? property ?? text.trim().split('\n').at(-1) ?? 'no end in time';
}

function judge(directory: string, { by }: Mutant, commit: string): Result {
  const startMs = performance.now();
  const secondsNow = (): number => Math.round((performance.now() - startMs) / 1000);
  for (const suite of by) {
    const { isFailed, text } = run(directory, suite);
    if (text.includes('Test suite failed to run')) throw new Error(text.slice(0, 4_000));
    if (!isFailed) continue;
    const found = firstFailure(text).slice(0, 120);
    return { commit, caughtBy: suite.name, firstFailure: found, seconds: secondsNow() };
  }
  return { commit, caughtBy: null, firstFailure: '', seconds: secondsNow() };
}

/** Checks that the suite passes without the fault. Otherwise its failure proves nothing. */
function requirePassing(directory: string, suite: Suite): void {
  const { isFailed, isEnded, text } = run(directory, suite);
  if (!isEnded) throw new Error(`${suite.name} does not end in time without a fault`);
  if (isFailed) throw new Error(`${suite.name} fails without a fault: ${text.slice(0, 4_000)}`);
}

/** Inserts the fault. Returns a function that removes it. */
function plant(directory: string, { name, file, find, replace }: Mutant): () => void {
  const path = join(directory, file);
  const source = readFileSync(path, 'utf8');
  if (source.split(find).length !== 2) throw new Error(`"${name}" does not fit ${file} any more`);
  writeFileSync(
    path,
    source.replace(find, () => replace),
  );
  return () => writeFileSync(path, source);
}

function tableOf(results: Readonly<Record<string, Result>>): string {
  const rows = MUTANTS.map(({ name, file }, at) => {
    const result = results[name];
    const caughtBy = result === undefined ? 'not run' : (result.caughtBy ?? '**none**');
    const found = (result?.firstFailure ?? '').replaceAll('|', '\\|').replaceAll('\\n', ' ');
    const cells = [at + 1, name, file.replace('packages/', ''), caughtBy];
    return `| ${[...cells, found, result?.seconds ?? '', result?.commit ?? ''].join(' | ')} |`;
  });
  const head = '| # | fault | in | caught by | first failure | s | commit |';
  return [head, '|---|---|---|---|---|---|---|', ...rows].join('\n');
}

function main(): void {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      from: { type: 'string', default: '1' },
      to: { type: 'string', default: String(MUTANTS.length) },
      results: { type: 'string' },
      table: { type: 'boolean', default: false },
      check: { type: 'boolean', default: false },
    },
  });
  const { results: path } = values;
  const from = wholeNumberOption('from', values.from, 1);
  const to = wholeNumberOption('to', values.to, from);
  const results: Record<string, Result> =
    path !== undefined && existsSync(path)
      ? (JSON.parse(readFileSync(path, 'utf8')) as Record<string, Result>)
      : {};
  if (values.table) {
    process.stdout.write(`${tableOf(results)}\n`);
    return;
  }
  const chosen = namedChoices('only', values.only, MUTANTS, containsName)
    .map((mutant) => ({ mutant, at: MUTANTS.indexOf(mutant) }))
    .filter(({ at }) => at + 1 >= from && at + 1 <= to);
  if (chosen.length === 0) throw new RangeError('nothing is between --from and --to');
  const git = ['rev-parse', '--short', 'HEAD'];
  const commit = execFileSync('git', git, { cwd: ROOT, encoding: 'utf8' }).trim();
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-mutants-'));
  let survivors = 0;
  try {
    makeCopy(directory);
    const passing = new Set<string>();
    for (const { mutant, at } of chosen) {
      const takeOut = plant(directory, mutant);
      const result = judge(directory, mutant, commit);
      takeOut();
      const suite = mutant.by.find(({ name }) => name === result.caughtBy);
      const witness = suite?.narrowTo?.(result.firstFailure) ?? suite;
      if (values.check && witness !== undefined && !passing.has(witness.name)) {
        requirePassing(directory, witness);
        passing.add(witness.name);
      }
      results[mutant.name] = result;
      if (path !== undefined) writeFileSync(path, JSON.stringify(results, null, 1));
      if (result.caughtBy === null) survivors += 1;
      const verdict = result.caughtBy === null ? 'SURVIVED' : 'caught  ';
      process.stdout.write(
        `${verdict} ${String(at + 1)} ${mutant.name} (${String(result.seconds)} s)\n` +
          `           ${result.caughtBy ?? 'nobody'}: ${result.firstFailure}\n`,
      );
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  process.stdout.write(`${String(survivors)} survived\n`);
  if (survivors > 0) process.exitCode = 1;
}

main();
